import { sameMember } from "../../model/identifiers.ts";
import { isOrderer, send } from "./state.ts";
import type { LogState, View } from "./state.ts";

/** The request or its answer was lost. */
export function askAgain(state: LogState, view: View): void {
  if (isOrderer(state)) return;
  for (const [id, index] of state.reads) if (index === null) send(state, { kind: "read", epoch: view.epoch, id });
}

/** Answers the reads that evidence or stepping has made ready. */
export function finishReads(state: LogState, view: View): void {
  for (let position = 0; position < view.readsWaiting.length;) {
    const read = view.readsWaiting[position]!;
    if (read.tickNumber > view.evidence) {
      position++;
      continue;
    }
    view.readsWaiting.splice(position, 1);
    if (sameMember(read.from, state.options.self)) state.reads.set(read.id, read.index);
    else send(state, { kind: "readAt", epoch: view.epoch, to: read.from, id: read.id, index: read.index });
  }
  for (const [id, index] of state.reads) {
    if (index === null || index > view.stepped) continue;
    state.reads.delete(id);
    state.effects.push({ kind: "readReady", id, index });
  }
}
