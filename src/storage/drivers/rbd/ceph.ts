import { quoteWord } from "../../../model/quote.ts";
import type { RbdImage } from "../../../model/rbd.ts";
import { isInstalled, runTool } from "../../tools.ts";
import type { ToolResult } from "../../tools.ts";

/** Runs Ceph's programs for an image, and turns their errors into clauses with the next step. */

type Program = "rbd" | "rados" | "ceph";

const PROGRAMS: readonly Program[] = ["rbd", "rados", "ceph"];
/** The programs themselves wait 50 minutes for a monitor, and for ever for an OSD. */
const LIMIT_MS = 45_000;

/** The words that choose the cluster and the key. */
function identityOf({ user, configuration }: RbdImage): string[] {
  return ["--id", user, ...(configuration === null ? [] : ["--conf", configuration])];
}

/** A command for a message. */
export function commandFor(image: RbdImage, program: Program, ...words: readonly string[]): string {
  return [program, ...identityOf(image), ...words].map(quoteWord).join(" ");
}

/** @throws Error if one of Ceph's programs is missing */
export function requirePrograms(): void {
  const missing = PROGRAMS.find((program) => !isInstalled(program));
  if (missing !== undefined) throw new Error(`there is no program '${missing}'. On Debian: apt install ceph-common`);
}

/** The caller judges the result, and uses {@link failure} for what it does not expect. */
export function attempt(
  image: RbdImage,
  program: Program,
  words: readonly string[],
  limitMs = LIMIT_MS,
): Promise<ToolResult> {
  return runTool(program, [...identityOf(image), ...words], limitMs);
}

/** @returns the output @throws Error with the next step */
export async function run(
  image: RbdImage,
  program: Program,
  words: readonly string[],
  limitMs = LIMIT_MS,
): Promise<string> {
  const result = await attempt(image, program, words, limitMs);
  if (result.code !== 0) throw failure(image, program, result);
  return result.output;
}

/**
 * Runs commands of the monitors, in order, in one process: `ceph` is slow to start. It goes on after a command that
 * fails, so the caller must read back what it has changed.
 */
export function runAtMonitors(image: RbdImage, commands: readonly string[]): Promise<ToolResult> {
  // Not a pipe: the process that is killed at the time limit must be `ceph` itself.
  const script = 'commands=$1; shift; exec ceph "$@" <<END\n$commands\nEND';
  const words = ["-c", script, "sh", commands.join("\n"), ...identityOf(image)];
  return runTool("sh", words, LIMIT_MS);
}

/** What the key needs, as the words of `ceph auth`. */
function rightsOf({ user, pool }: RbdImage): string {
  return `client.${user} mon 'profile rbd, allow command "osd blocklist"' osd 'profile rbd pool=${pool}'`;
}

/** Why a program has failed. */
export function failure(image: RbdImage, program: Program, { code, errors }: ToolResult): Error {
  const { pool, name, user, configuration } = image;
  const keyring = `/etc/ceph/ceph.client.${user}.keyring`;
  const says = (pattern: RegExp): boolean => pattern.test(errors);
  if (says(/unable to open config file|did not load config file|conf_read_file|no monitors specified/))
    return new Error(
      `${configuration ?? "/etc/ceph/ceph.conf"} is missing or names no monitor. ` +
        "Fill it with the output of: ceph config generate-minimal-conf",
    );
  if (says(/no keyring found|unable to find a keyring|only support \[1\]/))
    return new Error(
      `this node has no key of client.${user}. Put the output of this into ${keyring}: ` +
        `ceph auth get-or-create ${rightsOf(image)}`,
    );
  if (says(/handle_auth_bad_method/))
    return new Error(
      `Ceph refuses the key of client.${user}. Put the output of this into ${keyring}: ceph auth get client.${user}`,
    );
  if (code === null || says(/timed out|ETIMEDOUT/i))
    return new Error(`Ceph does not answer. Check the network and: ${commandFor(image, "ceph", "status")}`);
  if (says(/not permitted|permission denied|access denied|EACCES/i))
    return new Error(
      `client.${user} lacks rights in Ceph. To replace them with the right ones: ceph auth caps ${rightsOf(image)}`,
    );
  if (says(/error opening pool/))
    return new Error(`Ceph has no pool '${pool}'. To create it: ceph osd pool create ${pool} && rbd pool init ${pool}`);
  if (says(/error opening image .*No such file/))
    return new Error(`Ceph has no image ${pool}/${name}. See: ${commandFor(image, "rbd", "list", pool)}`);
  if (says(/transport endpoint shutdown/))
    return new Error(`this node's address is on Ceph's blocklist. See: ceph osd blocklist ls`);
  return new Error(`${program} failed: ${errors}`);
}
