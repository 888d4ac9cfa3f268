import { linkSync, lstatSync, readFileSync, renameSync, rmSync } from "node:fs";
import { claimedUnits, hasSystemd } from "../../monitor/processes/role-units.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import type { Shell } from "./shell.ts";

/** Debian's packages ask policy-rc.d before they start or stop a service. */

const POLICY = "/usr/sbin/policy-rc.d";
const SAVED = `${POLICY}.before-muster`;
const VARIABLE = "MUSTER_UPDATE_UNITS";
/** Without the variable it changes nothing, so it does no harm if a power loss leaves it behind. */
const SCRIPT = `#!/bin/sh
# Muster installs this file while it updates packages. They may control only the units in ${VARIABLE}.
if [ -n "\${${VARIABLE}+set}" ]; then
	for unit; do case $unit in --*) ;; *) break ;; esac; done
	case " $${VARIABLE} " in *" $unit "* | *" $unit.service "*) ;; *) exit 101 ;; esac
fi
[ ! -x ${SAVED} ] || exec ${SAVED} "$@"
`;

/** Runs `work`, whose packages may stop and start only units that run now and belong to no role. */
export async function withServicePolicy<T>(
  shell: Shell,
  work: (environment: Readonly<Record<string, string>>) => Promise<T>,
): Promise<T> {
  const units = await freeUnits(shell);
  restore();
  if (lstatSync(POLICY, { throwIfNoEntry: false }) !== undefined) linkSync(POLICY, SAVED);
  try {
    writeWhole(POLICY, SCRIPT, 0o755);
    return await work({ [VARIABLE]: units.join(" ") });
  } finally {
    restore();
  }
}

/** On a drained node nothing marks the unit of a role, but it is stopped. So every stopped unit stays stopped. */
async function freeUnits(shell: Shell): Promise<string[]> {
  if (!hasSystemd()) return [];
  const args = ["systemctl", "list-units", "--state=active", "--type=service,socket,timer,path", "--plain"];
  const active = (await shell.run([...args, "--no-legend", "--full"], { isQuiet: true })).match(/^\S+/gm) ?? [];
  // Stopping postgresql.service stops postgresql@15-main.service.
  const family = (unit: string): string => unit.replace(/(@.*)?\.\w+$/, "");
  const ofRoles = new Set(claimedUnits().map(({ unit }) => family(unit)));
  return active.filter((unit) => !ofRoles.has(family(unit)) && !/^(corosync|muster)\.service$/.test(unit));
}

function restore(): void {
  const isOurs = lstatSync(POLICY, { throwIfNoEntry: false })?.isFile() && readFileSync(POLICY).includes(VARIABLE);
  if (!isOurs) rmSync(SAVED, { force: true });
  else if (lstatSync(SAVED, { throwIfNoEntry: false }) === undefined) rmSync(POLICY);
  else renameSync(SAVED, POLICY);
}
