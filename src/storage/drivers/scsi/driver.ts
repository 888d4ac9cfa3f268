import { fenced } from "../../contract.ts";
import type { Claimant, DiskDriver, DiskProblem, Work } from "../../contract.ts";
import { devicesWithId, findDevice, findWritableDevice, isMultipath, pathOfDevice } from "../../devices.ts";
import type { BlockDevice } from "../../devices.ts";
import { isInstalled } from "../../tools.ts";
import { intruders, keyOf, nextStep, printKey, whyLost } from "./keys.ts";
import type { Key, Registrations, Step } from "./keys.ts";
import { allPathsOf, isScsi, isSuspended, pathsOf, refreshCacheMode } from "./paths.ts";
import { restoreQueueing, resume, stopQueueing, suspend } from "./paths.ts";
import type { Paths } from "./paths.ts";
import { changeKey, hasReservations, preempt, preemptAndAbort, readHolder, readKeys } from "./persist.ts";
import { readRegistrations, register, reserve, SG_PERSIST } from "./persist.ts";

/** A disk with SCSI-3 persistent reservations: iSCSI, Fibre Channel or SAS (docs/safety.md, "Cluster disks"). */
export const scsiDriver: DiskDriver = {
  whyUnreachable: ({ id }) =>
    reach(id).then(
      () => null,
      (error: Error) => error.message,
    ),

  deviceOf: async ({ id }) => pathOfDevice(id),

  async acquire({ id }, claimant, work) {
    const { device, connected } = await reach(id);
    await refreshCacheMode(device, await takeReservation(connected, claimant, work));
    if (isMultipath(device.name)) await restoreQueueing(device);
    return fenced(device.path);
  },

  async check({ id }, claimant) {
    const device = findDevice(id);
    const { usable, connected } = await pathsOf(device);
    if (connected.length === 0) return warning(noPath(device));
    const own = keyOf(claimant);
    const { path: first, holder } = await firstHolder(connected);
    const lost = whyLost(holder, own);
    if (lost !== null) return { text: lost, isLost: true };
    const answers = await Promise.all(connected.map((path) => isRegistered(path, own)));
    const unregistered = connected.filter((_, index) => answers[index] === false);
    const refused = unregistered.length === 0 ? null : await registerAgain(device, unregistered, own);
    if (refused !== null) return { text: refused, isLost: true };
    const strays = intruders(await readKeys(first), own);
    for (const key of strays)
      if ((await preemptAndAbort(first, own, key)) === "unsupported") await preempt(first, own, key);
    if (strays.length > 0)
      return warning(`another machine had registered on the disk (key ${printKey(strays[0]!)}), and was removed`);
    const down = allPathsOf(device).filter(
      (path) => !usable.includes(path) || answers[connected.indexOf(path)] === null,
    );
    if (down.length === 0) return null;
    return warning(`${down.length} of ${allPathsOf(device).length} paths failed: ${down.join(", ")}. ${hint(device)}`);
  },

  async unblock({ id }, claimant) {
    const [device] = devicesWithId(id);
    if (device === undefined || !isMultipath(device.name)) return;
    const { usable, connected } = await pathsOf(device);
    if (usable.length === 0) await stopQueueing(device);
    if (!isSuspended(device)) return;
    // The process may have died in `registerAgain`.
    await confirmOrWithdraw(connected, keyOf(claimant)).finally(() => resume(device));
  },

  async release({ id }, claimant) {
    const device = findDevice(id);
    const { connected } = await pathsOf(device);
    if (connected.length === 0) throw new Error(noPath(device));
    const own = keyOf(claimant);
    // Without a reservation every node may write, also one that was fenced and still has the disk mounted.
    if ((await firstHolder(connected)).holder?.key === own) return;
    await Promise.all(connected.map((path) => changeKey(path, own, 0n)));
  },
};

/** Each step removes a key, or has lost a race. */
const STEPS_MAX = 64;

/** Whether `scsi` can be used for the device. Only reads. */
export async function supportsReservations(device: BlockDevice): Promise<boolean> {
  if (!allPathsOf(device).every(isScsi) || !isInstalled(SG_PERSIST)) return false;
  const { usable } = await pathsOf(device).catch(() => ({ usable: [] }));
  return usable[0] !== undefined && hasReservations(usable[0]);
}

async function reach(id: string): Promise<Paths & { readonly device: BlockDevice }> {
  const device = findWritableDevice(id);
  if (!isInstalled(SG_PERSIST))
    throw new Error(`there is no program '${SG_PERSIST}'. On Debian: apt install sg3-utils`);
  if (!allPathsOf(device).every(isScsi)) throw new Error(`${device.path} is not a SCSI disk. Use the driver plain`);
  const paths = await pathsOf(device);
  if (paths.usable.length === 0) throw new Error(noPath(device));
  return { device, ...paths };
}

function noPath(device: BlockDevice): string {
  return `no path to ${device.path} works. ${hint(device)}`;
}

function hint({ name }: BlockDevice): string {
  return `Check the storage and its network. See: ${isMultipath(name) ? "multipath -ll" : "dmesg"}`;
}

function warning(text: string): DiskProblem {
  return { text, isLost: false };
}

/** Asks on all paths, so that one which has just gone silent costs no time. */
function firstHolder(paths: readonly string[]) {
  return Promise.any(paths.map(async (path) => ({ path, holder: await readHolder(path) }))).catch(
    (error: AggregateError) => Promise.reject(error.errors[0] ?? new Error("no path to the disk works")),
  );
}

/**
 * Returns when a read after the last registration shows that this node is the holder and that no other key is left.
 *
 * @returns the paths that are registered. One that fails now is registered by the check when it is back
 */
async function takeReservation(paths: readonly string[], claimant: Claimant, work: Work): Promise<string[]> {
  const own = keyOf(claimant);
  const { path, holder } = await firstHolder(paths);
  let seen: Registrations = { holder, keys: await readKeys(path) };
  let registered: string[] | null = null;
  for (let steps = 0; steps < STEPS_MAX; steps++, seen = await readRegistrations(path)) {
    const step = nextStep(seen, own, claimant.consent.takeOver === true);
    work.signal.throwIfAborted();
    if (step.kind === "refuse") throw new Error(refusal(step, path, claimant));
    if (step.kind === "done" && registered !== null) return registered;
    registered ??= await registerAll(paths, path, own);
    if (step.kind === "done") continue;
    const isAccepted = await (step.kind === "preempt" ? fence(path, step.key, claimant, work) : reserve(path, own));
    // After a conflict this node's key may be gone. Preempting 0 or the own key removes it from the other paths.
    if (!isAccepted || (step.kind === "preempt" && [0n, own].includes(step.key))) registered = null;
  }
  throw new Error(`other machines keep changing the reservation. See: sg_persist --read-full-status /dev/${path}`);
}

/** @throws Error if the path `needed` fails */
async function registerAll(paths: readonly string[], needed: string, own: Key): Promise<string[]> {
  const results = await Promise.all(
    paths.map((path) => (path === needed ? register(path, own) : register(path, own).catch(() => false))),
  );
  return paths.filter((_, index) => results[index]);
}

async function fence(path: string, key: Key, claimant: Claimant, work: Work): Promise<boolean> {
  work.progress("its former owner is being fenced");
  const result = await preemptAndAbort(path, keyOf(claimant), key);
  if (result === true) work.log(`the key ${printKey(key)} was preempted, and its writes were aborted`);
  if (result !== "unsupported") return result;
  if (claimant.consent.takeOver === true) return preempt(path, keyOf(claimant), key);
  throw new Error(
    "the storage refuses PREEMPT AND ABORT, so a write of the former owner could still land. Use the driver plain " +
      `for this storage. When the former owner is powered off: ${takeOverCommand(claimant)}`,
  );
}

function refusal({ key, whose }: Extract<Step, { kind: "refuse" }>, path: string, claimant: Claimant): string {
  const who = whose === "newer" ? "a later owner in this cluster" : "a machine outside this cluster";
  return (
    `the disk is reserved by ${who} (key ${printKey(key)}; see: sg_persist --read-full-status /dev/${path}). ` +
    `If that machine no longer uses it: ${takeOverCommand(claimant)}`
  );
}

function takeOverCommand({ diskName }: Claimant): string {
  return `muster disk take-over ${diskName}`;
}

/** Changing a key to itself tests a path without ever registering it. null = the path fails. */
function isRegistered(path: string, own: Key): Promise<boolean | null> {
  return changeKey(path, own, own).catch(() => null);
}

/**
 * Registers paths that are new or have returned: a write on an unregistered path fails, and no other path is tried.
 * A disk accepts a registration also from a node that was fenced a moment ago, and then accepts its writes. So the
 * device is suspended until this node has seen that it is still the holder.
 *
 * @returns why the disk is lost; null = it is not
 */
async function registerAgain(device: BlockDevice, paths: readonly string[], own: Key): Promise<string | null> {
  if (!isMultipath(device.name)) return "its only path is no longer registered, so it takes no writes";
  try {
    await suspend(device);
    await Promise.allSettled(paths.map((path) => changeKey(path, 0n, own)));
    return await confirmOrWithdraw(paths, own);
  } finally {
    await resume(device);
  }
}

/** Unregisters the paths unless this node is seen to be the holder. @returns why the disk is lost; null = it is not */
async function confirmOrWithdraw(paths: readonly string[], own: Key): Promise<string | null> {
  let lost: string | null | undefined;
  try {
    lost = whyLost((await firstHolder(paths)).holder, own);
    return lost;
  } finally {
    if (lost !== null) await Promise.allSettled(paths.map((path) => changeKey(path, own, 0n)));
  }
}
