import { readFileSync } from "node:fs";
import { withinMs } from "../../platform/clock.ts";
import { keepRoleScope } from "../../platform/role-scope.ts";
import { PREFERRED_SCOPE, VMS_SCOPE } from "../../platform/role-slice.ts";
import { connectSystemd } from "./manager.ts";

const SCOPE_LIMIT_MS = 2_000;

/**
 * Moves this process from muster.service into a scope of its own, because systemd kills everything in the unit when
 * the service exits. The scope has no default dependencies, so a shutdown leaves it to the service to stop guests. Does
 * nothing outside of that unit. Its guests get another scope, among the roles.
 *
 * @throws Error when systemd cannot be reached, or refuses
 */
export async function leaveServiceUnit(): Promise<void> {
  if (!/\/muster\.service(\/|$)/m.test(readFileSync("/proc/self/cgroup", "utf8"))) return;
  const scope = `${VMS_SCOPE}${process.pid}.scope`;
  const creating = connectSystemd().then((systemd) =>
    systemd.createScope(scope, process.pid, "Muster's virtual machines", PREFERRED_SCOPE),
  );
  const result = await withinMs(creating, SCOPE_LIMIT_MS, "no answer");
  if (result !== "done") throw new Error(`systemd did not create ${scope} (${result})`);
  await keepRoleScope((text) => console.error(`muster: ${text}`));
}
