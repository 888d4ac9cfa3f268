import { nextOf, settle as settleWith } from "../client/settle.ts";
import type { Reader } from "../client/settle.ts";
import type { Pending } from "../model/commands/declaration.ts";
import { monotonicMs } from "../platform/clock.ts";
import { printWhenInterrupted } from "./interruption.ts";

/** With the command that undoes it, which is printed on Ctrl-C. */
export type Sent = Pending & { readonly undo?: string };

/** `settle` of client/settle.ts, and on Ctrl-C a note that the work continues. @param untilMs CLOCK_MONOTONIC */
export function settle(client: Reader, sent: Sent, untilMs: number, report?: (text: string) => void): Promise<string> {
  const undo = sent.undo === undefined ? "" : ` To undo it: ${sent.undo}`;
  const text = `Stopped waiting. The operation continues in the cluster. Check its progress: ${nextOf(sent)}${undo}`;
  return printWhenInterrupted(text, () => settleWith(client, sent, { limitMs: untilMs - monotonicMs(), report }));
}
