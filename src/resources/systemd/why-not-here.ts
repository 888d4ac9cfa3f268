import { parseCommandLine } from "../../model/command-line.ts";
import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import { claimOf, claimedUnits, hasSystemd } from "../../monitor/processes/role-units.ts";
import type { Place, PrivateValues } from "../../monitor/resource-type.ts";
import { findExecutable } from "../../platform/executables.ts";
import { text } from "../application-place.ts";
import type { UnitManager } from "./manager.ts";
import { connectSystemd } from "./manager.ts";
import { pidFileCopy } from "./pid-file.ts";
import type { UnitFamily } from "./unit-family.ts";
import { isEmptyUnit, readFamily, whyNoFamily } from "./unit-family.ts";
import type { Beside } from "./unit-view.ts";
import { besideCluster, isDown, unitNameOf } from "./unit-view.ts";

/** Why a service cannot be part of a role on this node, as a clause; null = it can. */
export async function whyNotHere(values: PrivateValues, { workingDirectory }: Place): Promise<string | null> {
  if (!hasSystemd()) return "this node was not started by systemd";
  if (process.getuid?.() !== 0) return "the Cluster Service must run as root to start services";
  let manager: UnitManager;
  try {
    manager = await connectSystemd();
  } catch (error) {
    return `systemd cannot be reached through D-Bus (${String(error)}). On Debian: apt install dbus`;
  }
  const unit = unitNameOf(text(values, SERVICE_NAME));
  const stopsOthers = values[STOPS_OTHER_COPIES] === 1;
  const { family, beside } = await inspectUnit(manager, unit, stopsOthers);
  const problem = whyNoFamily(unit, family) ?? beside?.text ?? null;
  if (problem !== null) return problem;
  const [program] = parseCommandLine(text(values, "HealthCheckCommand"), "HealthCheckCommand");
  return program === undefined || findExecutable(program, workingDirectory, process.env["PATH"]) !== null
    ? null
    : `HealthCheckCommand: there is no program '${program}'`;
}

/** A service on this node, as far as the cluster does not control it. */
export interface Inspection {
  readonly family: UnitFamily;
  /** Names of its units that run without the cluster. An empty unit is not among them. */
  readonly running: readonly string[];
  /** Its daemons that run without systemd. Their units are among `running`. */
  readonly processes: readonly ProcessCopy[];
  /** What runs or would start it without the cluster; null = nothing. */
  readonly beside: Beside | null;
}

/**
 * Looks for what runs or would start a service here without the cluster. Changes nothing.
 *
 * @param mayRun a running copy is no problem, because the cluster stops it
 * @throws Error if systemd does not answer
 */
export async function inspectUnit(manager: UnitManager, unit: string, mayRun: boolean): Promise<Inspection> {
  // Before and after: a unit that the cluster starts or stops meanwhile is no copy.
  const claimed = new Set(claimedUnits().map((one) => one.unit));
  const isClaimed = (name: string): boolean => claimed.has(name) || claimOf(name) !== null;
  const family = await readFamily(manager, unit);
  const { main, parts } = family;
  const triggers = await Promise.all(
    [...main.triggers, ...main.parents].map(async (name) => {
      const trigger = await manager.view(name);
      // A claimed socket stops with the role. A parent starts the unit only when it starts itself.
      return isClaimed(name) || main.parents.includes(name) ? { ...trigger, active: "inactive" } : trigger;
    }),
  );
  const running = [main, ...parts]
    .filter((view) => !isDown(view) && !isEmptyUnit(view) && !isClaimed(view.name))
    .map(({ name }) => name);
  const strays = running.filter((name) => name !== main.name);
  const daemons = [main, ...parts].flatMap((view) => {
    const copy = isClaimed(view.name) ? null : pidFileCopy(view);
    return copy === null ? [] : [{ name: view.name, copy }];
  });
  const processIds = daemons.map(({ copy }) => copy.processId);
  return {
    family,
    running: [...running, ...daemons.map(({ name }) => name)],
    processes: daemons.map(({ copy }) => copy),
    beside: besideCluster(main, triggers, { isCluster: isClaimed(main.name), mayRun }, strays, processIds),
  };
}
