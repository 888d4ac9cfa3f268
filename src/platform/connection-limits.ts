import type { Server, Socket } from "node:net";

/**
 * Bounds what unauthenticated clients cost a TCP listener. A connection counts against the limits until the server
 * calls {@link markAuthenticated} for it.
 */

/** Unauthenticated connections of one address, and of all. Beyond them, the oldest one is closed. */
export const PENDING_PER_ADDRESS_MAX = 128;
const PENDING_MAX = 512;
const CONNECTIONS_MAX = 4_096;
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

  take(): boolean {
    const nowMs = performance.now();
    this.#tokens = Math.min(this.#rate.burst, this.#tokens + ((nowMs - this.#atMs) / 1_000) * this.#rate.perSecond);
    this.#atMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  refund(): void {
    this.#tokens++;
  }
}

/** By the endpoints of a connection, which its TLS socket shares with the TCP socket below it. */
const onAuthenticated = new Map<string, () => void>();

function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** The client has shown valid credentials, so its connection no longer counts against the limits. */
export function markAuthenticated(socket: Socket): void {
  if (onAuthenticated.size > 0) onAuthenticated.get(keyOf(socket))?.();
}

/** Applies the limits to a listener, with or without TLS. */
export function limitConnections<Listener extends Server>(server: Listener): Listener {
  /** By address, oldest first. */
  const pending = new Map<string, Set<Socket>>();
  let pendingCount = 0;
  const buckets = new Map<string, TokenBucket>();
  const known = new Set<string>();
  const strangers = new TokenBucket(STRANGERS_RATE);
  const release = (address: string, socket: Socket): void => {
    if (pending.get(address)?.delete(socket) !== true) return;
    pendingCount--;
    if (pending.get(address)!.size === 0) pending.delete(address);
  };
  const closeOldest = (address: string): void => {
    const [oldest] = pending.get(address)!;
    release(address, oldest!);
    oldest!.destroy();
  };
  server.maxConnections = CONNECTIONS_MAX;
  return server.on("connection", (socket: Socket) => {
    const { remoteAddress: address } = socket;
    if (address === undefined) return void socket.destroy();
    const bucket = buckets.get(address) ?? new TokenBucket(ADDRESS_RATE);
    buckets.set(address, bucket);
    forgetOldest(buckets);
    if (!bucket.take() || !(known.has(address) || strangers.take())) return void socket.destroy();
    const own = (pending.get(address) ?? new Set()).add(socket);
    pending.set(address, own);
    pendingCount++;
    const key = keyOf(socket);
    const done = (): void => {
      onAuthenticated.delete(key);
      release(address, socket);
    };
    socket.once("close", done);
    onAuthenticated.set(key, () => {
      socket.off("close", done);
      done();
      bucket.refund();
      forgetOldest(known.add(address));
    });
    if (own.size > PENDING_PER_ADDRESS_MAX) closeOldest(address);
    else if (pendingCount > PENDING_MAX)
      closeOldest([...pending].reduce((most, one) => (one[1].size > most[1].size ? one : most))[0]);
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
      [sinceMs, logged, omitted] = [performance.now(), [], 0];
    }
    if (logged.length >= LINES_MAX || logged.filter((one) => one === address).length >= LINES_PER_ADDRESS_MAX)
      omitted++;
    else {
      logged.push(address);
      log(line);
    }
  };
}
