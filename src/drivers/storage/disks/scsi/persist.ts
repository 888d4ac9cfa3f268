import { runTool } from "../../../../platform/run.ts";
import type { ToolResult } from "../../../../platform/run.ts";
import { PathError } from "./arbitration.ts";
import { parseKeys, parseReservation, printKey, REGISTRANTS_ONLY } from "./keys.ts";
import type { Key, Registrations, Reservation } from "./keys.ts";

/**
 * Persistent reservation commands, each on one path, through sg_persist. A path is a name such as "sdb". The kernel's
 * own interface on a multipath device is not used: with one path dead, it unregisters the healthy ones.
 *
 * Every function throws an Error with a clause if the path fails. `false` = the disk reports a reservation conflict.
 */

export const SG_PERSIST = "sg_persist";
/** An iSCSI path that has gone silent is given up after 15 s. */
const LIMIT_MS = 20_000;
/** PREEMPT AND ABORT returns when the former owner's writes have finished. */
const PREEMPT_LIMIT_MS = 60_000;
const EXIT = { illegalRequest: 5, unitAttention: 6, conflict: 24 };
/** A disk reports each pending unit attention once, instead of executing a command. */
const ATTEMPTS = 8;

async function send(path: string, args: readonly string[], limitMs = LIMIT_MS): Promise<ToolResult> {
  for (let attempt = 1; ; attempt++) {
    // Closing a device that was opened for writing would make udev probe it.
    const result = await runTool(SG_PERSIST, ["--no-inquiry", "--readonly", ...args, `/dev/${path}`], limitMs);
    // After a transport error it exits with 0 and prints an empty answer (findings/sg-persist-transport-error.sh).
    if (result.code === 0 && result.errors !== "") return { ...result, code: null };
    if (result.code !== EXIT.unitAttention || attempt === ATTEMPTS) return result;
  }
}

function failure(path: string, { code, errors }: ToolResult): Error {
  const reason = errors || `exit code ${code}`;
  return new PathError(`a reservation command on /dev/${path} failed (${reason}). Check the path and the storage`);
}

async function read(path: string, action: string): Promise<string> {
  const result = await send(path, ["--in", action]);
  if (result.code !== 0) throw failure(path, result);
  return result.output;
}

function isAccepted(path: string, result: ToolResult): boolean {
  if (result.code !== 0 && result.code !== EXIT.conflict) throw failure(path, result);
  return result.code === 0;
}

function typeWord(type: number): string {
  return `--prout-type=${type}`;
}

function keyArgs(own: Key, other: Key): string[] {
  return [`--param-rk=${printKey(own)}`, `--param-sark=${printKey(other)}`];
}

export async function readHolder(path: string): Promise<Reservation | null> {
  return parseReservation(await read(path, "--read-reservation"));
}

export async function readKeys(path: string): Promise<Key[]> {
  return parseKeys(await read(path, "--read-keys"));
}

/** The keys are read last: a node that has become the holder since the first read is among them. */
export async function readRegistrations(path: string): Promise<Registrations> {
  const holder = await readHolder(path);
  return { holder, keys: await readKeys(path) };
}

/** Whether the disk has reservations of the type that is needed. One that lists no types is assumed to. */
export async function hasReservations(path: string): Promise<boolean> {
  const { code, output } = await send(path, ["--in", "--report-capabilities"]);
  return code === 0 && !output.includes("Write Exclusive, registrants only: 0");
}

/**
 * Whether the disk lists PREEMPT among its commands, but not PREEMPT AND ABORT, as tgt does. Many disks list none, or
 * not the service actions.
 */
export async function lacksAbort(path: string): Promise<boolean> {
  const { output } = await runTool("sg_opcodes", ["--no-inquiry", `/dev/${path}`], LIMIT_MS);
  // The columns begin with the operation code and the service action.
  return /^ *5f +4 +\d/m.test(output) && !/^ *5f +5 +\d/m.test(output);
}

/** Every registration asks to persist through a power loss: one that does not switches that off for the whole disk. */
async function sendRegistration(path: string, args: readonly string[]): Promise<boolean> {
  const result = await send(path, ["--out", "--param-aptpl", ...args]);
  return isAccepted(path, result.code === EXIT.illegalRequest ? await send(path, ["--out", ...args]) : result);
}

/** Registers the path, whatever key it had. */
export function register(path: string, key: Key): Promise<boolean> {
  return sendRegistration(path, ["--register-ignore", ...keyArgs(0n, key)]);
}

/** Changes the key of the path, only if it is `from`. The key 0 means "not registered". */
export function changeKey(path: string, from: Key, to: Key): Promise<boolean> {
  return sendRegistration(path, ["--register", ...keyArgs(from, to)]);
}

export async function reserve(path: string, own: Key, type = REGISTRANTS_ONLY): Promise<boolean> {
  return isAccepted(path, await send(path, ["--out", "--reserve", typeWord(type), `--param-rk=${printKey(own)}`]));
}

/** Removes a key from all other paths, and takes its reservation. Writes that are under way may still land. */
export async function preempt(path: string, own: Key, other: Key): Promise<boolean> {
  return isAccepted(path, await send(path, ["--out", "--preempt", typeWord(REGISTRANTS_ONLY), ...keyArgs(own, other)]));
}

/** The same, and returns only when no write of that key is under way. */
export async function preemptAndAbort(
  path: string,
  own: Key,
  other: Key,
  type = REGISTRANTS_ONLY,
): Promise<boolean | "unsupported"> {
  const args = ["--out", "--preempt-abort", typeWord(type), ...keyArgs(own, other)];
  const result = await send(path, args, PREEMPT_LIMIT_MS);
  return result.code === EXIT.illegalRequest ? "unsupported" : isAccepted(path, result);
}
