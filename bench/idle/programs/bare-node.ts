import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

/**
 * The processes, threads and connections of a node, and its calls of the kernel, corosync and OpenSSL at their pace.
 * It has no log, state or API, reads no message and decides nothing: the least that this design can cost on Node.
 * Argument: a {@link BarePlan}, or "embedded" for a node without corosync.
 */
export interface BarePlan {
  readonly peers: readonly { readonly node: number; readonly addresses: readonly string[] }[];
  readonly logMs: number;
  readonly leaseMs: number;
}

const PORT = { heartbeats: 3343, log: 3344, lease: 3345 } as const;
const TICK = Buffer.alloc(100);
/** In ticks of the log. */
const EVERY = { heartbeats: 4, links: 8, permit: 2 } as const;

const [, program = "", argument = ""] = process.argv;
const part = (isMainThread ? argument : workerData) as string;
const thread = (name: string): Worker => new Worker(program, { workerData: name, argv: [argument], execArgv: [] });
const planOf = (): BarePlan => JSON.parse(argument) as BarePlan;

if (part === "monitor") process.on("message", () => undefined);
else if (part === "database") database();
else if (part === "engine") await engine(planOf());
else if (part === "lease") await lease(planOf());
else await service();

async function service(): Promise<void> {
  const monitor = process.getBuiltinModule("node:child_process").fork(program, ["monitor"]);
  process.getBuiltinModule("node:https").createServer().listen(0);
  thread("database");
  if (part === "embedded") return;
  const { peers, logMs } = planOf();
  const links = thread("engine").on("message", () => undefined);
  thread("lease");
  const { open, constants } = process.getBuiltinModule("node:fs/promises");
  const disk = await open("/var/lib/muster/disk", constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
  const tick = await sender(
    peers.map(({ addresses }) => addresses[0]!),
    PORT.log,
  );
  const heartbeat = await sender(
    peers.flatMap(({ addresses }) => addresses),
    PORT.heartbeats,
  );
  together(logMs, (number) => {
    tick();
    if (number % EVERY.permit === 0) monitor.send(number);
    if (number % EVERY.links === 0) links.postMessage(number);
    if (number % EVERY.heartbeats !== 0) return;
    heartbeat();
    void disk.write(TICK, 0, TICK.length, 0);
  });
}

function database(): void {
  const file = new (process.getBuiltinModule("node:sqlite").DatabaseSync)(":memory:");
  file.exec("CREATE TABLE log (entry)");
  parentPort!.on("message", () => file.close());
}

async function engine({ peers }: BarePlan): Promise<void> {
  const { CpgConnection } = await import("../../../src/engine/corosync/cpg.ts");
  CpgConnection.connect({ onMessage() {}, onChange() {}, onRound() {}, onLost() {} });
  const { LinkReader } = await import("../../../src/engine/corosync/cmap.ts");
  const reader = new LinkReader();
  const names = peers.flatMap(({ node, addresses }) => addresses.map((_, link) => ({ node, link })));
  parentPort!.on("message", () => parentPort!.postMessage(reader.read(names)));
}

async function lease({ peers, leaseMs }: BarePlan): Promise<void> {
  const { SmallGroup } = await import("../../../src/engine/corosync/small-group.ts");
  if ((await SmallGroup.prepare()) === null) throw new Error("corosync takes no connection");
  const { KernelGate } = await import("../../../src/network/gate.ts");
  const { SLOTS } = await import("../../../src/network/lease-slots.ts");
  const { Nftables } = await import("../../../src/network/nftables.ts");
  const gate = new KernelGate(new Nftables(), "bare");
  gate.install([], []);
  const tick = await sender(
    peers.map(({ addresses }) => addresses.at(-1)!),
    PORT.lease,
  );
  together(leaseMs, (number) => {
    gate.arm(number % SLOTS, SLOTS * leaseMs);
    tick();
    gate.point(number % SLOTS);
  });
}

/** Nothing here is secret: only what encryption costs is of interest. @returns what sends a message to all */
async function sender(addresses: readonly string[], port: number): Promise<() => void> {
  const { AesGcm, KEY_BYTES, NONCE_BYTES } = await import("../../../src/engine/corosync/aes-gcm.ts");
  const { UdpPort } = await import("../../../src/platform/udp-port.ts");
  const [key, nonce] = [new AesGcm(Buffer.alloc(KEY_BYTES)), Buffer.alloc(NONCE_BYTES)];
  const own = new UdpPort("IPv4", port);
  own.socket.on("message", (message) => key.open(nonce, nonce.length, message));
  return () => {
    const message = key.seal(nonce, nonce, TICK);
    for (const address of addresses) own.send(message, address);
  };
}

/** All hosts act in the same moment. */
function together(periodMs: number, act: (number: number) => void): void {
  const number = Math.round(Date.now() / periodMs);
  act(number);
  setTimeout(together, (number + 1) * periodMs - Date.now(), periodMs, act);
}
