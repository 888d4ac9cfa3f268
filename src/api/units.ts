import { describeNodes } from "../core/index.ts";
import type { UnitFix } from "../model/findings.ts";
import type { ServiceFacade } from "../service/facade.ts";
import type { UnitFixRequest } from "../service/peers/payloads.ts";

/**
 * Has every node that is up stop and disable the services of roles that systemd would run outside the cluster.
 */
export function fixUnitsOnNodes(facade: ServiceFacade, request: UnitFixRequest): Promise<UnitFix[]> {
  const nodes = describeNodes(facade.state()).filter(({ state }) => state !== "Down" && state !== "StateUnknown");
  const fix = async (node: string): Promise<UnitFix> => {
    const reply = await facade.rpc.call(node, "fixUnits", request);
    return reply.result ?? { node, commands: [], problems: [reply.problem] };
  };
  return Promise.all(nodes.map(({ name }) => fix(name)));
}
