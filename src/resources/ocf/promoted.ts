import { invalid } from "../../model/errors.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import { promotionOf } from "../../model/roles/agents.ts";
import { extraParameters } from "./environment.ts";

/** Agents that run copies of a service and promote one need Pacemaker's notes about all of them. */

const INSTEAD =
  "OCF agents cannot promote a copy here. For copies on several nodes, one of them the primary, use a role that runs " +
  "on several nodes: muster role create NAME --instances 2, and resource create … --primary for what only one has. " +
  "ScoreCommand decides which one that is";

/** @throws MusterError MUSTER_INVALID_ARGUMENT with what to use instead */
export function refusePromoted(name: AgentName, values: PropertyBag): void {
  const promotion = promotionOf(name, (parameter) => values[parameter]);
  if (promotion !== undefined) throw invalid(promotion.field, `${promotion.problem}. ${INSTEAD}`);
  const asked = extraParameters(values).find(([parameter]) => parameter.startsWith("CRM_meta_"));
  if (asked !== undefined) throw invalid("ExtraParameters", `${asked[0]} belongs to Pacemaker. ${INSTEAD}`);
}
