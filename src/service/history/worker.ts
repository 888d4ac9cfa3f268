import { parentPort, workerData } from "node:worker_threads";
import { MusterError } from "../../model/errors.ts";
import type { ClusterEvent } from "../../model/events.ts";
import { isDamage, setAsideIfDamaged } from "./damage.ts";
import { EventFile } from "./event-file.ts";
import { readFailovers } from "./failovers.ts";
import { HistoryFile } from "./file.ts";
import { asidePathOf } from "./messages.ts";
import type { Answer, FromWorker, HistoryRequest, ToWorker, WorkerOptions } from "./messages.ts";

/** The history thread: the only one that touches the file, so that nothing of the cluster waits for it. */

if (parentPort === null) throw new Error("this file is the history thread");
const port = parentPort;
/** After the last event: what happens together is put on the disk together, and not while roles fail over. */
const SETTLE_MS = 1_000;
let settling: NodeJS.Timeout | null = null;

interface Files {
  readonly history: HistoryFile;
  readonly events: EventFile;
}

const send = (message: FromWorker): void => port.postMessage(message);

const { path, limits, eventPath, eventLimits } = workerData as WorkerOptions;

function open<File>(at: string, make: () => File): File {
  try {
    return make();
  } catch (error) {
    if (!isDamage(error)) throw error;
    setAsideIfDamaged(at, asidePathOf(at));
    return make();
  }
}

/** Damage inside a file shows only when that page is used. The next thread begins new files. */
function giveUp(files: Files, error: unknown): void {
  if (settling !== null) clearTimeout(settling);
  files.history.close();
  files.events.close();
  for (const at of [path, eventPath]) setAsideIfDamaged(at, asidePathOf(at));
  send({ type: "checked" });
  send({ type: "failed", number: null, error: MusterError.from(error).toBody() });
  port.close();
}

try {
  const files: Files = {
    history: open(path, () => new HistoryFile(path, limits)),
    events: open(eventPath, () => new EventFile(eventPath, eventLimits)),
  };
  send({ type: "opened" });
  port.on("message", (message: ToWorker) => handle(files, message));
} catch (error) {
  send({ type: "failed", number: null, error: MusterError.from(error).toBody() });
  port.close();
}

function handle(files: Files, message: ToWorker): void {
  try {
    switch (message.type) {
      case "record":
        recordEvents(files.events, message.events);
        files.history.record(message.entries, message.snapshot);
        return send({ type: "recorded", count: message.entries.length });
      case "ask":
        return send({ type: "answer", number: message.number, answer: answer(files, message.request) });
      case "close":
        if (settling !== null) clearTimeout(settling);
        files.history.close();
        files.events.close();
        send({ type: "closed" });
        port.close();
    }
  } catch (error) {
    if (isDamage(error) && message.type !== "close") return giveUp(files, error);
    send({
      type: "failed",
      number: message.type === "ask" ? message.number : null,
      error: MusterError.from(error).toBody(),
    });
    if (message.type === "close") port.close();
  }
}

function recordEvents(file: EventFile, events: readonly ClusterEvent[]): void {
  if (events.length === 0) return;
  file.record(events);
  if (settling !== null) clearTimeout(settling);
  settling = setTimeout(() => file.settle(), SETTLE_MS);
}

function answer({ history, events }: Files, request: HistoryRequest): Answer {
  switch (request.what) {
    case "list":
      return history.list(request.query);
    case "find":
      return history.find(request.id);
    case "replayable":
      return history.replayable(request.atMs);
    case "lastEntry":
      return history.lastEntry(request.atMs);
    case "events":
      return events.select(request.query);
    case "failovers":
      return readFailovers({ history, events }, request.query);
  }
}
