import { parseCommandLine } from "../../model/command-line.ts";
import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import { claimOf, hasSystemd } from "../../monitor/processes/role-units.ts";
import type { Place, PrivateValues } from "../../monitor/resource-type.ts";
import { findExecutable } from "../../platform/executables.ts";
import { text } from "../application-place.ts";
import type { UnitManager } from "./manager.ts";
import { connectSystemd } from "./manager.ts";
import type { Beside } from "./unit-view.ts";
import { besideCluster, unitNameOf, whyNoPart } from "./unit-view.ts";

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
  const problem =
    whyNoPart(unit, await manager.view(unit)) ?? (await besideHere(manager, unit, stopsOthers))?.text ?? null;
  if (problem !== null) return problem;
  const [program] = parseCommandLine(text(values, "HealthCheckCommand"), "HealthCheckCommand");
  return program === undefined || findExecutable(program, workingDirectory, process.env["PATH"]) !== null
    ? null
    : `HealthCheckCommand: there is no program '${program}'`;
}

/** What runs or would start a service here without the cluster; null = nothing. */
export async function besideHere(manager: UnitManager, unit: string, mayRun: boolean): Promise<Beside | null> {
  const view = await manager.view(unit);
  const triggers = await Promise.all(
    view.triggers.map(async (name) => {
      const trigger = await manager.view(name);
      // The cluster's own: the service needs it, and it ends with the role.
      return claimOf(name) === null ? trigger : { ...trigger, active: "inactive" };
    }),
  );
  return besideCluster(view, triggers, { isCluster: claimOf(view.name) !== null, mayRun });
}
