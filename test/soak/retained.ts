import { spawnSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import type { HeapCodeStatistics } from "node:v8";
import { sleepMs } from "../../src/platform/clock.ts";
import { until } from "../support/until.ts";

/**
 * `node retained.ts PID`, on a node: has each thread of the Cluster Service collect its garbage, and prints the memory
 * that remains, as JSON. Garbage varies by 30 MB between two samples, which would hide a leak.
 */

const INSPECTOR = "http://127.0.0.1:9229/json";
/** V8 returns the free pages to the kernel in the background. */
const RELEASE_MS = 500;
/** The thread of the history exits when it is idle, possibly while it is being asked. */
const ANSWER_MS = 10_000;
/** glibc puts the arena of each further thread at a multiple of this address. */
const ARENA_BYTES = 64n * 1024n ** 2n;

/** A message of the Chrome DevTools Protocol: an answer has an `id`, and an event a `method`. */
interface Message {
  readonly id?: number;
  readonly result?: unknown;
  readonly method?: string;
  readonly params: { sessionId: string; message: string; workerInfo: { url: string } };
}

/** In bytes. */
interface HeapUsage {
  readonly usedSize: number;
  readonly totalSize: number;
  readonly backingStorageSize: number;
}

const processId = Number(process.argv[2]);
// The thread of the history takes 6 MB while it runs. A query starts it, so that every sample includes it.
spawnSync("muster", ["history", "list", "--limit", "1"]);
// With this signal, Node opens its inspector.
process.kill(processId, "SIGUSR1");
const listTargets = async () => (await (await fetch(INSPECTOR)).json()) as { webSocketDebuggerUrl: string }[];
const [target] = await until("the inspector listens", listTargets, { ignoresErrors: true });
const socket = new WebSocket(target!.webSocketDebuggerUrl);
await once(socket, "open");

const answers = new EventEmitter();
/** The programs of the worker threads, by their sessions. */
const workers = new Map<string, string>();
let lastId = 0;

function receive({ id, result, method, params }: Message): void {
  if (id !== undefined) answers.emit(String(id), result);
  else if (method === "NodeWorker.attachedToWorker") workers.set(params.sessionId, params.workerInfo.url);
  else if (method === "NodeWorker.receivedMessageFromWorker") receive(JSON.parse(params.message));
}
socket.addEventListener("message", ({ data }) => receive(JSON.parse(data)));

/** @param sessionId of a worker; null = the main thread */
async function call<Result>(sessionId: string | null, method: string, params = {}): Promise<Result> {
  const id = ++lastId;
  const message = JSON.stringify({ id, method, params });
  const forWorker = { id: ++lastId, method: "NodeWorker.sendMessageToWorker", params: { sessionId, message } };
  socket.send(sessionId === null ? message : JSON.stringify(forWorker));
  return (await once(answers, String(id), { signal: AbortSignal.timeout(ANSWER_MS) }))[0];
}

const kb = (bytes: number): number => Math.round(bytes / 1_024);

async function collect(sessionId: string | null) {
  await call(sessionId, "HeapProfiler.collectGarbage");
  const { usedSize, totalSize, backingStorageSize } = await call<HeapUsage>(sessionId, "Runtime.getHeapUsage");
  return { usedKb: kb(usedSize), totalKb: kb(totalSize), buffersKb: kb(backingStorageSize) };
}

/** The part of the main heap that V8's compilers have made. It grows until every frequent function is compiled. */
async function readCompiledKb(): Promise<{ nativeCode: number; bytecode: number }> {
  const expression = "process.getBuiltinModule('v8').getHeapCodeStatistics()";
  type Evaluated = { result: { value: HeapCodeStatistics } };
  const { value } = (await call<Evaluated>(null, "Runtime.evaluate", { expression, returnByValue: true })).result;
  return { nativeCode: kb(value.code_and_metadata_size), bytecode: kb(value.bytecode_and_metadata_size) };
}

/** Anonymous memory by the kind of its mapping, which distinguishes a leak in C from one in JavaScript. */
function readMappings(): Record<string, number> {
  const kinds: Record<string, number> = {};
  const mapping = /^(\w+)-\w+ (\S{4}) \S+ \S+ \d+ *(.*)$[^]*?^Anonymous: +(\d+)/gm;
  for (const [, start, mode, name, size] of readFileSync(`/proc/${processId}/smaps`, "utf8").matchAll(mapping)) {
    const isArena = BigInt(`0x${start}`) % ARENA_BYTES === 0n;
    const kind = name === "[heap]" ? "malloc" : mode!.includes("x") ? "code" : isArena ? "mallocOfThreads" : "other";
    kinds[kind] = (kinds[kind] ?? 0) + Number(size);
  }
  return kinds;
}

await call(null, "NodeWorker.enable", { waitForDebuggerOnStart: false });
const main = await collect(null);
const compiledKb = await readCompiledKb();
const heaps: Record<string, unknown> = { main };
for (const [sessionId, url] of workers)
  heaps[url.split("/").slice(-3).join("/")] = await collect(sessionId).catch(() => null);
// Node keeps a worker's session when the socket closes, with 7 kB. That would look like a leak of the service.
for (const sessionId of workers.keys()) await call(null, "NodeWorker.detach", { sessionId });
socket.close();
await sleepMs(RELEASE_MS);
const serviceKb = Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${processId}/status`, "utf8"))![1]);
const details = { heaps, compiledKb, mappingsKb: readMappings() };
console.log(JSON.stringify({ heapKb: main.usedKb, serviceKb, details }));
