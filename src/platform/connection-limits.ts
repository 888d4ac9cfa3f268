import type { Server, Socket } from "node:net";

/**
 * Bounds what unauthenticated clients cost a TCP listener. A connection counts against the limits until the server
 * calls {@link markAuthenticated} for it.
 */

/** Unauthenticated connections of one address, and of all. Beyond them, the oldest one is closed. */
export const PENDING_PER_ADDRESS_MAX = 128;
const PENDING_MAX = 512;
const CONNECTIONS_MAX = 4_096;
/** Connections of one user without full access. All of them together leave half of the listener to the others. */
export const PER_USER_MAX = 256;
const ADMIT_EVERY_MS = 50;
/** New connections that do not authenticate: at once, and then per second. A TLS handshake takes about 2 ms. */
export const ADDRESS_RATE = { burst: 256, perSecond: 20 };
/** The same for all addresses together that have never authenticated. */
const STRANGERS_RATE = { burst: 512, perSecond: 100 };
const ADDRESSES_MAX = 10_000;

class TokenBucket {
  readonly #rate: typeof ADDRESS_RATE;
  #tokens: number;
  #atMs = performance.now();

  constructor(rate: typeof ADDRESS_RATE) {
    this.#rate = rate;
    this.#tokens = rate.burst;
  }

  hasToken(): boolean {
    const nowMs = performance.now();
    this.#tokens = Math.min(this.#rate.burst, this.#tokens + ((nowMs - this.#atMs) / 1_000) * this.#rate.perSecond);
    this.#atMs = nowMs;
    return this.#tokens >= 1;
  }

  add(tokens: number): void {
    this.#tokens += tokens;
  }
}

/** By the endpoints of a connection, which its TLS socket shares with the TCP socket below it. */
const onAuthenticated = new Map<string, (user: string | null) => void>();

function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/**
 * The client has shown valid credentials, so its connection no longer counts against its address.
 *
 * @param user a user whose connections are limited instead; null = no limit
 */
export function markAuthenticated(socket: Socket, user: string | null = null): void {
  if (onAuthenticated.size > 0) onAuthenticated.get(keyOf(socket))?.(user);
}

/** Connections by address or by user, oldest first. */
class Pool {
  readonly #sockets = new Map<string, Set<Socket>>();
  readonly #eachMax: number;
  readonly #allMax: number;
  #size = 0;

  constructor(eachMax: number, allMax: number) {
    this.#eachMax = eachMax;
    this.#allMax = allMax;
  }

  /** Over a limit, it closes the oldest connection of the owner that has most. */
  add(owner: string, socket: Socket): void {
    const own = (this.#sockets.get(owner) ?? new Set()).add(socket);
    this.#sockets.set(owner, own);
    this.#size++;
    socket.once("close", () => this.remove(owner, socket));
    if (own.size <= this.#eachMax && this.#size <= this.#allMax) return;
    const [most, [oldest]] = [...this.#sockets].reduce((best, one) => (one[1].size > best[1].size ? one : best));
    this.remove(most, oldest!);
    oldest!.destroy();
  }

  remove(owner: string, socket: Socket): void {
    if (this.#sockets.get(owner)?.delete(socket) !== true) return;
    this.#size--;
    if (this.#sockets.get(owner)!.size === 0) this.#sockets.delete(owner);
  }
}

/**
 * Applies the limits to a listener, with or without TLS. Connections beyond the rate are not refused. They wait in
 * order before the server sees them, so that a client with the right token gets through beside one with wrong tokens.
 */
export function limitConnections<Listener extends Server>(server: Listener): Listener {
  const handlers = server.listeners("connection");
  const pending = new Pool(PENDING_PER_ADDRESS_MAX, PENDING_MAX);
  const users = new Pool(PER_USER_MAX, CONNECTIONS_MAX / 2);
  const buckets = new Map<string, TokenBucket>();
  const known = new Set<string>();
  const strangers = new TokenBucket(STRANGERS_RATE);
  const waiting = new Map<Socket, readonly TokenBucket[]>();
  let timer: NodeJS.Timeout | undefined;
  const admit = (): void => {
    for (const [socket, needed] of waiting) {
      if (!server.listening) socket.destroy();
      if (!socket.destroyed && !needed.every((bucket) => bucket.hasToken())) continue;
      waiting.delete(socket);
      if (socket.destroyed) continue;
      for (const bucket of needed) bucket.add(-1);
      for (const handler of handlers) handler.call(server, socket);
    }
    if (waiting.size > 0)
      timer ??= setTimeout(() => {
        timer = undefined;
        admit();
      }, ADMIT_EVERY_MS);
  };
  server.maxConnections = CONNECTIONS_MAX;
  return server.removeAllListeners("connection").on("connection", (socket: Socket) => {
    const { remoteAddress: address } = socket.on("error", () => undefined);
    if (address === undefined) return void socket.destroy();
    const bucket = buckets.get(address) ?? new TokenBucket(ADDRESS_RATE);
    forgetOldest(buckets.set(address, bucket));
    const key = keyOf(socket);
    onAuthenticated.set(key, (user) => {
      onAuthenticated.delete(key);
      pending.remove(address, socket);
      bucket.add(1);
      forgetOldest(known.add(address));
      if (user !== null) users.add(user, socket);
    });
    socket.once("close", () => onAuthenticated.delete(key));
    pending.add(address, socket);
    waiting.set(socket, known.has(address) ? [bucket] : [bucket, strangers]);
    admit();
  });
}

function forgetOldest(byAddress: Map<string, unknown> | Set<string>): void {
  if (byAddress.size > ADDRESSES_MAX) byAddress.delete(byAddress.keys().next().value!);
}

const LOG_PERIOD_MS = 60_000;
const LINES_PER_ADDRESS_MAX = 3;
const LINES_MAX = 30;

/** Wraps a log for lines that any client can cause. The next line after a period reports how many were left out. */
export function limitLogLines(log: (line: string) => void): (address: string | undefined, line: string) => void {
  let sinceMs = performance.now();
  let logged: (string | undefined)[] = [];
  let omitted = 0;
  return (address, line) => {
    if (performance.now() - sinceMs > LOG_PERIOD_MS) {
      if (omitted > 0) log(`${omitted} more lines about refused clients were left out`);
      sinceMs = performance.now();
      logged = [];
      omitted = 0;
    }
    if (logged.length >= LINES_MAX || logged.filter((one) => one === address).length >= LINES_PER_ADDRESS_MAX)
      omitted++;
    else {
      logged.push(address);
      log(line);
    }
  };
}
