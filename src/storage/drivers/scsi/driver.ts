import { fenced } from "../../contract.ts";
import type { Claimant, DiskDriver, DiskProblem, Work } from "../../contract.ts";
import { devicesWithId, findDevice, findWritableDevice, isMultipath, problemOf } from "../../devices.ts";
import type { BlockDevice } from "../../devices.ts";
import { isInstalled } from "../../tools.ts";
import { intruders, keyOf, nextStep, printKey, whyLost } from "./keys.ts";
import type { Key, Step } from "./keys.ts";
import { allPathsOf, isScsi, isSuspended, pathsOf, refreshCacheMode } from "./paths.ts";
import { restoreQueueing, resume, stopQueueing, suspend } from "./paths.ts";
import { changeKey, hasReservations, preempt, preemptAndAbort, readHolder, readKeys } from "./persist.ts";
import { readRegistrations, register, reserve, SG_PERSIST } from "./persist.ts";

/** A disk with SCSI-3 persistent reservations: iSCSI, Fibre Channel or SAS (docs/safety.md, "Cluster disks"). */
export const scsiDriver: DiskDriver = {
  whyUnreachable: ({ id }) =>
    reach(id).then(
      () => null,
      (error: Error) => error.message,
    ),

  deviceOf: async ({ id }) => (problemOf(() => findDevice(id)) === null ? findDevice(id).path : null),

  async acquire({ id }, claimant, work) {
    const { device, usable } = await reach(id);
    const { path: first } = await firstHolder(usable);
    await takeReservation(first, claimant, work);
    const others = usable.filter((path) => path !== first);
    // A path that fails now is registered by the check when it is back.
    const results = await Promise.allSettled(others.map((path) => register(path, keyOf(claimant))));
    const registered = others.filter((_, index) => results[index]!.status === "fulfilled");
    await refreshCacheMode(device, [first, ...registered]);
    const lost = whyLost(await readHolder(first), keyOf(claimant));
    if (lost !== null) throw new Error(lost);
    if (isMultipath(device.name)) await restoreQueueing(device);
    return fenced(device.path);
  },

  async check({ id }, claimant) {
    const device = findDevice(id);
    const { usable, failed } = await pathsOf(device);
    if (usable.length === 0) return warning(noPath(device));
    const own = keyOf(claimant);
    const { path: first, holder } = await firstHolder(usable);
    const lost = whyLost(holder, own);
    if (lost !== null) return { text: lost, isLost: true };
    const problems = await Promise.all(usable.map((path) => isRegistered(path, own)));
    const unregistered = usable.filter((_, index) => problems[index] === false);
    const refused = unregistered.length === 0 ? null : await registerAgain(device, unregistered, own);
    if (refused !== null) return { text: refused, isLost: true };
    const strays = intruders(await readKeys(first), own);
    for (const key of strays)
      if ((await preemptAndAbort(first, own, key)) === "unsupported") await preempt(first, own, key);
    if (strays.length > 0)
      return warning(`another machine had registered on the disk (key ${printKey(strays[0]!)}), and was removed`);
    const down = [...failed, ...usable.filter((_, index) => problems[index] === null)].sort();
    if (down.length === 0) return null;
    return warning(`${down.length} of ${allPathsOf(device).length} paths failed: ${down.join(", ")}. ${hint(device)}`);
  },

  async unblock({ id }, claimant) {
    const [device] = devicesWithId(id);
    if (device === undefined || !isMultipath(device.name)) return;
    const { usable } = await pathsOf(device);
    if (usable.length === 0) await stopQueueing(device);
    if (!isSuspended(device)) return;
    // The process may have died in `registerAgain`.
    await confirmOrWithdraw(usable, keyOf(claimant)).finally(() => resume(device));
  },

  async release({ id }, claimant) {
    const device = findDevice(id);
    const { usable } = await pathsOf(device);
    if (usable.length === 0) throw new Error(noPath(device));
    const own = keyOf(claimant);
    // This also removes the key from paths that are down. Each command is refused unless the path has this key.
    for (const path of usable) if (await preempt(path, own, own).catch(() => false)) break;
    await Promise.all(usable.map((path) => changeKey(path, own, 0n)));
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

async function reach(id: string): Promise<{ readonly device: BlockDevice; readonly usable: readonly string[] }> {
  const device = findWritableDevice(id);
  if (!isInstalled(SG_PERSIST))
    throw new Error(`there is no program '${SG_PERSIST}'. On Debian: apt install sg3-utils`);
  if (!allPathsOf(device).every(isScsi)) throw new Error(`${device.path} is not a SCSI disk. Use the driver plain`);
  const { usable } = await pathsOf(device);
  if (usable.length === 0) throw new Error(noPath(device));
  return { device, usable };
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

/** Returns when this node holds the reservation, and no other key is registered. */
async function takeReservation(path: string, claimant: Claimant, work: Work): Promise<void> {
  const own = keyOf(claimant);
  const mayTakeOver = claimant.consent.takeOver === true;
  let mustRegister = true;
  for (let steps = 0; steps < STEPS_MAX; steps++) {
    const step = nextStep(await readRegistrations(path), own, mayTakeOver);
    work.signal.throwIfAborted();
    if (step.kind === "refuse") throw new Error(refusal(step, path, claimant));
    if (mustRegister) mustRegister = !(await register(path, own));
    else if (step.kind === "done") return;
    // After a conflict, another node may have removed this node's key.
    else if (step.kind === "preempt") mustRegister = !(await fence(path, step.key, claimant, work));
    else mustRegister = !(await reserve(path, own));
  }
  throw new Error(`other machines keep changing the reservation. See: sg_persist --read-full-status /dev/${path}`);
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
