import { constants } from "node:os";
import { printNote } from "./output.ts";

/** The conventional exit code after Ctrl-C. */
export const INTERRUPTED = 128 + constants.signals.SIGINT;

/**
 * On Ctrl-C, exits and prints which work continues in the cluster.
 *
 * @param text whole sentences
 */
export async function printWhenInterrupted<Value>(text: string, work: () => Promise<Value>): Promise<Value> {
  const stop = (): void => {
    printNote(text);
    process.exit(INTERRUPTED);
  };
  process.on("SIGINT", stop);
  try {
    return await work();
  } finally {
    process.off("SIGINT", stop);
  }
}

/** The work itself decides what is undone: Ctrl-C only aborts its signal. */
export async function withInterruption<Value>(work: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort();
  // Not `once`: a second signal, forwarded by the parent, would kill the process immediately.
  process.on("SIGINT", interrupt);
  try {
    return await work(interrupted.signal);
  } finally {
    process.off("SIGINT", interrupt);
  }
}
