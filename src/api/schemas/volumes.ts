import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, text } from "../../http/schemas.ts";
import { VOLUME_STATES } from "../../model/volumes.ts";
import type { VolumeView } from "../../model/volumes.ts";
import type { Same } from "./common.ts";

/** Shared volumes as they cross the API. */

export const VolumeSchema = component(
  "Volume",
  Type.Object({
    name: Type.String(),
    path: text("Where it is mounted on every node."),
    engine: Type.String(),
    state: choice(VOLUME_STATES),
    isInMaintenance: Type.Boolean(),
    coordinator: orNull(Type.String()),
    role: text("Moving this role moves the coordinator."),
    server: text("Stopping this resource puts the volume in maintenance."),
    disk: orNull(Type.String()),
    sizeBytes: orNull(Type.Number()),
    freePercent: orNull(Type.Number()),
    usedBy: Type.Array(text("A role that uses it.")),
    nodes: Type.Array(Type.Object({ node: Type.String(), state: choice(VOLUME_STATES), reason: Type.String() })),
    reason: Type.String(),
  }),
);

true satisfies Same<VolumeView, Static<typeof VolumeSchema>>;
