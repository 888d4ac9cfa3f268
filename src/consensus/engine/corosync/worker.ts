import { parentPort, workerData } from "node:worker_threads";
import { MusterError } from "../../../model/errors.ts";
import { LinkReader } from "./cmap.ts";
import type { LinkName } from "./cmap.ts";
import type { FromWorker, ToWorker, WorkerOptions } from "./messages.ts";
import { Session } from "./session.ts";
import { DESCRIPTORS, distance, Waits, Word } from "./shared.ts";

/**
 * The thread in which corosync's libraries are called. Some calls wait for corosync's answer for as long as it takes;
 * the engine sees that by the words it shares with this thread, and never waits itself.
 */

const RECONNECT_MS = 250;
/** Most bytes that wait for the engine: as much as the embedded engine keeps for a member. */
const BATCHES_BYTES_MAX = 32 * 1024 * 1024;
/** A connection that was given up for that is created again when the engine has caught up to here. */
const CAUGHT_UP_BYTES = 1024 * 1024;

const port = parentPort!;
const options = workerData as WorkerOptions;
const { words } = options;

let session: Session | null = null;
let sessionNumber = 0;
/** Bytes of batches handed over since the thread began. */
let given = 0;
let isOver = false;
let reconnecting: NodeJS.Timeout | null = null;
let wasNotified = false;
let links: LinkReader | null = null;
let lastLinkProblem = "";

port.on("message", (message: ToWorker) => {
  handle(message);
  Atomics.add(words, Word.beat, 1);
});

function handle(message: ToWorker): void {
  switch (message.type) {
    case "send":
      if (session !== null && message.session === sessionNumber) session.send(message.frames);
      else Atomics.add(words, Word.sent, message.frames.length);
      return;
    case "drop":
      if (session !== null && message.session === sessionNumber) lose(message.problem);
      return;
    case "readLinks":
      return readLinks(message.names);
    case "stop":
      return end(() => {});
  }
}

// Exiting with a descriptor that is still watched would crash the process: see CpgConnection.
process.on("uncaughtException", (error) => {
  end(() => send({ type: "over", error: MusterError.from(error).toBody() }));
});

connect();

function send(message: FromWorker, handedOver: ArrayBuffer[] = []): void {
  port.postMessage(message, handedOver);
}

/** Publishes what the thread is waiting for, for the duration of the call. */
function waiting<Result>(what: number, call: () => Result): Result {
  Atomics.store(words, Word.waits, what);
  try {
    return call();
  } finally {
    Atomics.store(words, Word.waits, Waits.nothing);
  }
}

function connect(): void {
  reconnecting = null;
  if (isOver) return;
  // The engine stalls or is far behind: what comes would only wait here.
  if (distance(given, words, Word.taken) > CAUGHT_UP_BYTES) return reconnect();
  const number = ++sessionNumber;
  try {
    waiting(Waits.connecting, () => {
      session = new Session({
        self: options.self,
        protocolVersion: options.protocolVersion,
        lowestVersion: options.lowestVersion,
        group: options.group,
        onFrames: (frames) => hand(number, frames),
        onSent: (bytes) => void Atomics.add(words, Word.sent, bytes),
        onRefused: (node, problem) => send({ type: "refused", node, problem }),
        onLost: (problem) => lose(problem),
        onOver: (error) => end(() => send({ type: "over", error: error.toBody() })),
      });
      Atomics.store(words, Word.groupDescriptor, session.descriptor);
      session.join();
    });
  } catch (error) {
    // Another node's configuration does not become right by waiting.
    if (error instanceof MusterError) return end(() => send({ type: "over", error: error.toBody() }));
    if (!wasNotified) send({ type: "unreachable", problem: error instanceof Error ? error.message : String(error) });
    wasNotified = true;
    reconnect();
  }
}

function reconnect(): void {
  if (!isOver) reconnecting ??= setTimeout(connect, RECONNECT_MS);
}

function hand(number: number, frames: Uint8Array<ArrayBuffer>): void {
  wasNotified = true;
  given = (given + frames.length) >>> 0;
  send({ type: "batch", session: number, frames }, [frames.buffer]);
  if (distance(given, words, Word.taken) > BATCHES_BYTES_MAX && number === sessionNumber) {
    // Not inside of corosync's callback, which must not close its own connection.
    setImmediate(() => {
      if (number === sessionNumber) lose(`this process is ${BATCHES_BYTES_MAX} bytes behind`);
    });
  }
}

function lose(problem: string): void {
  if (session === null) return;
  Atomics.store(words, Word.groupDescriptor, -1);
  session.close();
  session = null;
  send({ type: "lost", session: sessionNumber, problem });
  reconnect();
}

function readLinks(names: readonly LinkName[]): void {
  if (session === null) return closeLinks();
  try {
    waiting(Waits.readingLinks, () => {
      links ??= openLinks();
      send({ type: "links", links: links.read(names) });
    });
    lastLinkProblem = "";
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error);
    if (problem !== lastLinkProblem)
      send({ type: "notice", text: `the state of the links cannot be read: ${problem}` });
    lastLinkProblem = problem;
    closeLinks();
  }
}

function openLinks(): LinkReader {
  const opened = new LinkReader();
  Atomics.store(words, Word.statisticsDescriptor, opened.descriptor);
  return opened;
}

function closeLinks(): void {
  if (links === null) return;
  Atomics.store(words, Word.statisticsDescriptor, -1);
  links.close();
  links = null;
  send({ type: "links", links: [] });
}

/** Closes everything; then the thread exits by itself, because nothing is left to wait for. */
function end(last: () => void): void {
  if (isOver) return;
  isOver = true;
  if (reconnecting !== null) clearTimeout(reconnecting);
  waiting(Waits.leaving, () => session?.leave());
  session = null;
  closeLinks();
  for (const word of DESCRIPTORS) Atomics.store(words, word, -1);
  last();
  Atomics.store(words, Word.closed, 1);
  Atomics.notify(words, Word.closed);
  port.close();
}
