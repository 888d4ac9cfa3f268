import * as Type from "typebox";
import type { Command } from "../../model/commands/index.ts";
import { closed, component } from "../../platform/http/schemas.ts";
import { NameSchema } from "./common.ts";

/** The request of a what-if simulation. */
export const HypothesesSchema = component(
  "Hypotheses",
  Type.Object(
    {
      steps: Type.Array(
        Type.Union([
          Type.Object({ what: Type.Literal("nodeDown"), node: NameSchema }, closed),
          Type.Object({ what: Type.Literal("serviceFails"), node: NameSchema }, closed),
          Type.Object({ what: Type.Literal("nodeUp"), node: NameSchema }, closed),
          Type.Object(
            { what: Type.Literal("nodesDown"), nodes: Type.Array(NameSchema, { minItems: 1, maxItems: 64 }) },
            closed,
          ),
          Type.Object(
            { what: Type.Literal("networkCut"), nodes: Type.Array(NameSchema, { minItems: 1, maxItems: 64 }) },
            closed,
          ),
          Type.Object(
            { what: Type.Literal("witness"), state: Type.Union([Type.Literal("lost"), Type.Literal("back")]) },
            closed,
          ),
          Type.Object({ what: Type.Literal("cableCut"), node: NameSchema, network: NameSchema }, closed),
          Type.Object({ what: Type.Literal("pathLost"), node: NameSchema, disk: NameSchema }, closed),
          Type.Object(
            { what: Type.Literal("storageLost"), storage: NameSchema, node: Type.Optional(NameSchema) },
            closed,
          ),
          Type.Object({ what: Type.Literal("resourceFails"), resource: NameSchema }, closed),
          Type.Object({ what: Type.Literal("clientsBlocked"), role: NameSchema }, closed),
          Type.Object(
            {
              what: Type.Literal("command"),
              command: Type.Unsafe<Command>({
                type: "object",
                required: ["verb"],
                properties: { verb: { type: "string" } },
                additionalProperties: true,
                description: "As in the log: a verb with its fields.",
              }),
            },
            closed,
          ),
        ]),
        { minItems: 1, maxItems: 64 },
      ),
    },
    closed,
  ),
);
