import * as Type from "typebox";
import type { Static } from "typebox";
import { component, orNull, text } from "../../http/schemas.ts";
import type { NodeUsage, UsageView } from "../../model/usage.ts";
import type { Same } from "./common.ts";

/** Processor, memory and disk use as it crosses the API. null = not measured. */

const figure = (description: string) => orNull(Type.Number({ description }));

const SampleSchema = Type.Object({
  atMs: Type.Number({ description: "Wall time; a multiple of the step." }),
  node: text("Where it was measured."),
  processors: figure("Busy on average since the previous sample: 0.25 is a quarter of one."),
  memoryBytes: figure("Without caches that the kernel can drop."),
  diskUsedBytes: figure("For a node: the file system of the state directory. For a role: its mounted cluster disks."),
  diskBytesPerS: figure("Read and written."),
});

const capacity = {
  processors: figure("The node's capacity; null for a role."),
  memoryBytes: figure("The node's capacity; null for a role."),
  diskBytes: figure("The size that diskUsedBytes is part of."),
};

export const UsageSchema = component(
  "Usage",
  Type.Object({
    stepMs: Type.Number({ description: "Between samples; in a larger gap nothing is known." }),
    samples: Type.Array(SampleSchema, { description: "The last hour, oldest first; one for each node of a role." }),
    ...capacity,
    missing: Type.Array(text("A node that did not answer.")),
  }),
);

export const NodeUsageSchema = component(
  "NodeUsage",
  Type.Object({ node: Type.String(), ...capacity, latest: orNull(SampleSchema) }),
);

true satisfies Same<UsageView, Static<typeof UsageSchema>>;
true satisfies Same<NodeUsage, Static<typeof NodeUsageSchema>>;
