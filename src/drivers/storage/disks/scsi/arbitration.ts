import { muster } from "../../../../model/text/quote.ts";
import type { Claimant, DiskProblem, Work } from "../../contract.ts";
import { intruders, keyOf, nextStep, printKey } from "./keys.ts";
import type { Key, Registrations, Reservation, Step } from "./keys.ts";

/** Taking and defending a disk with persistent reservations. NVMe has the same model as SCSI, and shares this. */

/** Each is sent on one path, and throws an Error if the path fails. `false` = the disk reports a conflict. */
export interface ReservationCommands {
  readonly readHolder: (path: string) => Promise<Reservation | null>;
  readonly readKeys: (path: string) => Promise<readonly Key[]>;
  /** Replaces any key that the path had. */
  readonly register: (path: string, own: Key) => Promise<boolean>;
  readonly reserve: (path: string, own: Key) => Promise<boolean>;
  readonly preempt: (path: string, own: Key, other: Key) => Promise<boolean>;
  readonly preemptAndAbort: (path: string, own: Key, other: Key) => Promise<boolean | "unsupported">;
  /** The command that shows the reservation to an administrator. */
  readonly showCommand: (path: string) => string;
}

/** A command has failed on one path, and may succeed on another. */
export class PathError extends Error {}

/** Each step removes a key, or has lost a race. */
const STEPS_MAX = 64;

/** Asks on all paths, so that one which has just gone silent costs no time. */
export function firstHolder(commands: ReservationCommands, paths: readonly string[]) {
  return Promise.any(paths.map(async (path) => ({ path, holder: await commands.readHolder(path) }))).catch(
    (error: AggregateError) => Promise.reject(error.errors[0] ?? new Error("no path to the disk works")),
  );
}

/**
 * Returns when a read after the last registration shows that this node is the holder and that no other key is left.
 *
 * @returns the paths that are registered. One that fails now is registered by the check when it is back
 */
export async function takeReservation(
  commands: ReservationCommands,
  paths: readonly string[],
  claimant: Claimant,
  work: Work,
): Promise<string[]> {
  const first = await firstHolder(commands, paths);
  const others = paths.filter((path) => path !== first.path);
  try {
    return await takeThrough(commands, { ...first, paths }, claimant, work);
  } catch (error) {
    if (!(error instanceof PathError) || others.length === 0) throw error;
    work.log(`${error.message}. Another path is used`);
    return takeReservation(commands, others, claimant, work);
  }
}

async function takeThrough(
  commands: ReservationCommands,
  { path, holder, paths }: { path: string; holder: Reservation | null; paths: readonly string[] },
  claimant: Claimant,
  work: Work,
): Promise<string[]> {
  const own = keyOf(claimant);
  let seen: Registrations = { holder, keys: await commands.readKeys(path) };
  // The keys are read last: a node that has become the holder since the first read is among them.
  const read = async () => ({ holder: await commands.readHolder(path), keys: await commands.readKeys(path) });
  let registered: string[] | null = null;
  for (let steps = 0; steps < STEPS_MAX; steps++, seen = await read()) {
    const step = nextStep(seen, own, claimant.consent.takeOver === true);
    work.signal.throwIfAborted();
    if (step.kind === "refuse") throw new Error(refusal(step, commands.showCommand(path), claimant));
    if (step.kind === "done" && registered !== null) return registered;
    registered ??= await registerAll(commands, paths, path, own);
    if (step.kind === "done") continue;
    const isAccepted = await (step.kind === "preempt"
      ? fence(commands, path, step.key, claimant, work)
      : commands.reserve(path, own));
    // After a conflict this node's key may be gone. Preempting 0 or the own key removes it from the other paths.
    if (!isAccepted || (step.kind === "preempt" && [0n, own].includes(step.key))) registered = null;
  }
  throw new Error(`other machines keep changing the reservation. See: ${commands.showCommand(path)}`);
}

/** @throws Error if the path `needed` fails */
async function registerAll(
  { register }: ReservationCommands,
  paths: readonly string[],
  needed: string,
  own: Key,
): Promise<string[]> {
  const results = await Promise.all(
    paths.map((path) => (path === needed ? register(path, own) : register(path, own).catch(() => false))),
  );
  return paths.filter((_, index) => results[index]);
}

async function fence(
  { preempt, preemptAndAbort }: ReservationCommands,
  path: string,
  key: Key,
  claimant: Claimant,
  work: Work,
): Promise<boolean> {
  work.progress("its former owner is being fenced");
  const result = await preemptAndAbort(path, keyOf(claimant), key).catch((cause: Error) => {
    // Another path would show that the key is gone, but not whether its writes are over.
    throw new Error(`the fence of its former owner is not confirmed: ${cause.message}`, { cause });
  });
  if (result === true) work.log(`the key ${printKey(key)} was preempted, and its writes were aborted`);
  if (result !== "unsupported") return result;
  if (claimant.consent.takeOver === true) return preempt(path, keyOf(claimant), key);
  throw new Error(
    "the storage refuses PREEMPT AND ABORT, so a write of the former owner could still land. Use the driver plain " +
      `for this storage. When the former owner is powered off: ${takeOverCommand(claimant)}`,
  );
}

function refusal({ key, whose }: Extract<Step, { kind: "refuse" }>, show: string, claimant: Claimant): string {
  const who = whose === "newer" ? "a later owner in this cluster" : "a machine outside this cluster";
  return (
    `the disk is reserved by ${who} (key ${printKey(key)}; see: ${show}). ` +
    `If that machine no longer uses it: ${takeOverCommand(claimant)}`
  );
}

function takeOverCommand({ diskName }: Claimant): string {
  return muster`disk take-over ${diskName}`;
}

/** For the holder: removes the keys of other machines, which could write. @returns a warning; null = there were none */
export async function removeIntruders(
  commands: ReservationCommands,
  path: string,
  own: Key,
): Promise<DiskProblem | null> {
  const keys = intruders(await commands.readKeys(path), own);
  for (const key of keys)
    if ((await commands.preemptAndAbort(path, own, key)) === "unsupported") await commands.preempt(path, own, key);
  if (keys.length === 0) return null;
  return {
    text: `another machine had registered on the disk (key ${printKey(keys[0]!)}), and was removed`,
    isLost: false,
  };
}
