import * as Type from "typebox";
import type { Static } from "typebox";
import { component, names, orNull, text } from "../../http/schemas.ts";
import { AffinityRuleType, FaultDomainType } from "../../model/states.ts";
import type { AffinityRuleView, FaultDomainView } from "../../model/views.ts";
import type { Same } from "./common.ts";

/** Schemas for placement constraints. */

export const FaultDomainSchema = component(
  "Site",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    type: names(FaultDomainType),
    parent: orNull(Type.String()),
    location: Type.String(),
    description: Type.String(),
    children: Type.Array(text("Names of the domains and nodes directly in it.")),
  }),
);

export const AffinityRuleSchema = component(
  "Rule",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    type: names(AffinityRuleType),
    groups: Type.Array(Type.String()),
    enabled: Type.Boolean(),
    soft: Type.Boolean(),
    violations: Type.Array(text("A current violation of the rule.")),
  }),
);

// The compiler checks that schemas and types match.
true satisfies Same<FaultDomainView, Static<typeof FaultDomainSchema>>;
true satisfies Same<AffinityRuleView, Static<typeof AffinityRuleSchema>>;
