import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { HangTimer } from "../../platform/clock.ts";
import { isUnitFrozen, killMembers, membersOf, thawUnit, unitGroups } from "../../platform/freezer.ts";
import type { RoleToken } from "./token.ts";
import { ROLE_TOKEN_VARIABLE, formatRoleToken, parseRoleToken, roleMark } from "./token.ts";

/**
 * Units of systemd that are part of a role. Their processes are started by systemd and not by a monitor, so a drop-in
 * under /run gives them the token and the mark of the role: any code that kills the role's processes finds these as
 * well. The drop-in also binds the unit to a _lifeline_, a scope with one process that dies with the monitor. Without
 * it systemd does not start the unit, however late the order reaches it. The file is the record, too: it is there as
 * long as systemd may start something for the role.
 */
export interface RoleUnit {
  readonly unit: string;
  /** The scope that the unit is bound to. */
  readonly lifeline: string;
  readonly token: RoleToken;
  /** The unit is not named by a resource, and is claimed only because it stops with a unit that is. */
  readonly isPart?: boolean;
}

const DIRECTORY = "/run/systemd/system";
/** The prefix of the drop-in files. The last file wins, and names like override.conf sort before it. */
const DROP_IN = "zz-muster-";
const PART_NOTE = "# It stops with the unit that the role names.";
const CALL_LIMIT_MS = 5_000;

/** True when this machine was started by systemd. */
export function hasSystemd(): boolean {
  return existsSync(DIRECTORY);
}

/**
 * The unit belongs to the role as soon as systemd has read it again: at once when it does not have it in memory, else
 * after a reload. A socket, timer or path that starts it can be claimed as well, and stops with it.
 *
 * @param settings more lines of its `[Service]`
 */
export function claimUnit({ unit, lifeline, token, isPart }: RoleUnit, settings: readonly string[] = []): void {
  const path = dropInOf({ unit, lifeline });
  const name = `${ROLE_TOKEN_VARIABLE}=${formatRoleToken(token)}`;
  const ofService = [
    "[Service]",
    `Environment="${name.replaceAll("%", "%%")}"`,
    `LimitLOCKS=${roleMark(token)}`,
    // The cluster decides whether it starts again, and where.
    "Restart=no",
    ...settings,
  ];
  const lines = [
    "# Muster runs this unit as part of a role, and removes this file when the role leaves this node.",
    `# ${name}`,
    ...(isPart === true ? [PART_NOTE] : []),
    "[Unit]",
    `BindsTo=${lifeline}`,
    `After=${lifeline}`,
    // When the machine shuts down, the cluster moves the role first, and stops the unit then.
    "DefaultDependencies=no",
    ...(unit.endsWith(".service") ? ofService : []),
  ];
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${lines.join("\n")}\n`);
  thawIfEmpty(unit);
}

/**
 * systemd cannot remove the group of a unit that is pinned at the moment at which it stops, and would use it again for
 * the next start, still frozen. An empty group that is thawed is like the new one that systemd would have made.
 */
function thawIfEmpty(unit: string): void {
  const directory = unitGroups([unit]).get(unit);
  if (directory !== undefined && isUnitFrozen(directory) && membersOf(directory).length === 0) thawUnit(directory);
}

/** A directory for files that the unit needs in this role; it goes with the claim. */
export function filesOf(unit: Pick<RoleUnit, "unit" | "lifeline">): string {
  return dropInOf(unit).replace(/conf$/, "files");
}

/** The role that a unit belongs to; null = to none. */
export function claimOf(unit: string): RoleUnit | null {
  const files = namesIn(join(DIRECTORY, `${unit}.d`)).filter((name) => name.startsWith(DROP_IN));
  return files.map((name) => readClaim(unit, name)).findLast((claim) => claim !== null) ?? null;
}

/** All units of this machine that belong to roles of any cluster. */
export function claimedUnits(): RoleUnit[] {
  const directories = namesIn(DIRECTORY).filter((name) => /\.(service|socket|timer|path)\.d$/.test(name));
  return directories.flatMap((directory) =>
    namesIn(join(DIRECTORY, directory))
      .filter((name) => name.startsWith(DROP_IN))
      .flatMap((name) => readClaim(directory.slice(0, -2), name) ?? []),
  );
}

function readClaim(unit: string, file: string): RoleUnit | null {
  let text: string;
  try {
    text = readFileSync(join(DIRECTORY, `${unit}.d`, file), "utf8");
  } catch {
    return null;
  }
  const token = parseRoleToken(new RegExp(`^# ${ROLE_TOKEN_VARIABLE}=(.*)$`, "m").exec(text)?.[1] ?? "");
  const lifeline = /^BindsTo=(.*)$/m.exec(text)?.[1];
  return token === null || lifeline === undefined ? null : { unit, lifeline, token, isPart: text.includes(PART_NOTE) };
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** Whether systemd may still act for a role: it has no unit of the role, is done with them, or is busy. */
export type UnitsState = "none" | "ended" | "busy";

/**
 * Stops the units of a role; to be called until it no longer returns "busy". When the lifeline has stopped, systemd
 * refuses every start that it has not carried out yet, and stops what it had started. Its processes are killed by their
 * token meanwhile, and never by the unit's name: that may be a newer copy's by now.
 *
 * @param isOurs which of the claimed units are meant
 */
export async function endRoleUnits(isOurs: (token: RoleToken) => boolean): Promise<UnitsState> {
  const units = claimedUnits().filter(({ token }) => isOurs(token));
  if (units.length === 0) return "none";
  // systemd cannot stop a unit whose ExecStop= is frozen. The role's own processes have been killed by now.
  for (const directory of [...unitGroups(units.map(({ unit }) => unit)).values()].filter(isUnitFrozen)) {
    killMembers(directory);
    thawUnit(directory);
  }
  const ended = await Promise.all(
    units.map(async ({ unit, lifeline }) => {
      // In this order: while the lifeline was there, the unit could have been started.
      const [isLifelineDown, isUnitDown] = await areDown(lifeline, unit);
      if (isLifelineDown === true) return isUnitDown === true;
      await systemctl("stop", "--no-block", lifeline);
      return (await areDown(lifeline, unit)).every(Boolean);
    }),
  );
  if (ended.includes(false)) return "busy";
  for (const unit of units) releaseUnit(unit);
  // There is no need to wait: later requests for these units reach systemd after this one.
  void forget(units);
  return "ended";
}

/** Asks about one unit after the other, with one process: clients wait for this at every move. */
async function areDown(...units: readonly string[]): Promise<boolean[]> {
  const texts = (await systemctl("show", "--property=ActiveState,Job", ...units)).split("\n\n");
  if (texts.length !== units.length) return units.map(() => false);
  return texts.map((text) => /^ActiveState=(inactive|failed)$/m.test(text) && !/^Job=[1-9]/m.test(text));
}

/** systemd forgets a unit that is inactive and that no other one names. Of others it must read the files again. */
async function forget(units: readonly RoleUnit[]): Promise<void> {
  await systemctl("reset-failed", ...units.map(({ unit }) => unit));
  const bound = await Promise.all(units.map(({ unit }) => systemctl("show", "--property=BindsTo", unit)));
  if (bound.some((text, place) => text.includes(units[place]!.lifeline))) await systemctl("daemon-reload");
}

/** Removes the drop-in and its files. systemd notices that when it reads the unit again. */
export function releaseUnit(unit: RoleUnit): void {
  const path = dropInOf(unit);
  rmSync(path, { force: true });
  rmSync(filesOf(unit), { recursive: true, force: true });
  thawIfEmpty(unit.unit);
  try {
    rmdirSync(dirname(path));
  } catch {
    // An administrator has a drop-in there as well.
  }
}

/** Each start has a file of its own, so that a cleanup never removes the file of a newer start. */
function dropInOf({ unit, lifeline }: Pick<RoleUnit, "unit" | "lifeline">): string {
  return join(DIRECTORY, `${unit}.d`, `zz-${lifeline.replace(/\.scope$/, ".conf")}`);
}

/**
 * What it printed; "" also when it failed: the state is asked for in the end. It goes through D-Bus's daemon, as orders
 * of monitors do. So when it answers, an order that a dead monitor had sent has reached systemd, too. Without a daemon
 * there is no such order.
 */
async function systemctl(...args: readonly string[]): Promise<string> {
  const { text, problem } = await run(args, { SYSTEMCTL_FORCE_BUS: "1" });
  return problem.includes("connect to bus") ? (await run(args, {})).text : text;
}

function run(
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<{ readonly text: string; readonly problem: string }> {
  const env = { ...process.env, ...environment };
  return new Promise((resolve) => {
    const child = execFile("systemctl", ["--no-ask-password", ...args], { env }, (_error, text, problem) => {
      timer.stop();
      resolve({ text, problem });
    });
    const timer = new HangTimer(() => child.kill(), CALL_LIMIT_MS);
  });
}

/** Whether a unit is a lifeline, by its name: `muster-MARK.scope`, with the role's mark in base 36. */
export function isLifeline(unit: string): boolean {
  return /^muster-[0-9a-z]+\.scope$/.test(unit);
}
