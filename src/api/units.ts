import { describeNodes } from "../core/index.ts";
import type { UnitFix } from "../model/findings.ts";
import type { ServiceFacade } from "../service/facade.ts";

/**
 * Has every node that is up stop and disable the services of roles that systemd would run outside the cluster.
 *
 * @param units services that are to be part of a role, beside those that are
 */
export function fixUnitsOnNodes(facade: ServiceFacade, units: readonly string[], dryRun: boolean): Promise<UnitFix[]> {
  const nodes = describeNodes(facade.state()).filter(({ state }) => state !== "Down" && state !== "StateUnknown");
  const fix = async (node: string): Promise<UnitFix> => {
    const reply = await facade.rpc.call(node, "fixUnits", { units, dryRun });
    return reply.result ?? { node, commands: [], problems: [reply.problem] };
  };
  return Promise.all(nodes.map(({ name }) => fix(name)));
}
