import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, ref, text } from "../../http/schemas.ts";
import { BAG_SCHEMA } from "../../model/commands/field.ts";
import { OPERATION_STATUSES } from "../../model/operations.ts";
import type { PropertyBag } from "../../model/property-definition.ts";
import { UPDATE_PHASES, UPDATE_STOP_CAUSES } from "../../model/updates.ts";
import type { UpdateStatus } from "../../model/updates.ts";
import type { Same } from "./common.ts";

const bag = (description: string) => Type.Unsafe<PropertyBag>({ ...BAG_SCHEMA, description });
const packages = (description: string) =>
  Type.Array(Type.Object({ name: Type.String(), from: orNull(Type.String()), to: Type.String() }), { description });

const summary = {
  id: Type.Integer({ description: "Also the id of its operation." }),
  isPreview: Type.Boolean(),
  isScheduled: Type.Boolean(),
  status: choice(OPERATION_STATUSES),
  beganAtWallMs: Type.Number(),
  finishedAtWallMs: orNull(Type.Number()),
  result: text("Empty while it is running."),
};

const node = Type.Object({
  name: Type.String(),
  phase: choice(UPDATE_PHASES),
  sinceWallMs: Type.Number(),
  retries: Type.Integer(),
  isPausedByRun: Type.Boolean(),
  pending: packages("The first of pendingCount, as of the last scan."),
  pendingCount: Type.Integer(),
  installed: packages("The first of installedCount."),
  installedCount: Type.Integer(),
  restarts: Type.Object(
    {
      reboot: orNull(text("Why the machine must reboot.")),
      service: orNull(text("Why the Cluster Service must restart.")),
      units: Type.Array(Type.String()),
      roles: Type.Array(Type.String()),
    },
    { description: "What needs a restart now, or after the pending updates." },
  ),
  restarted: orNull(choice(["service", "reboot"])),
  places: Type.Array(Type.Object({ role: Type.String(), node: orNull(text("null = it stops.")) }), {
    description: "Where its roles are while it is updated.",
  }),
  warnings: Type.Array(Type.String()),
  note: text("Why it has failed or was skipped, or what a preview has against it."),
  history: Type.Array(Type.Object({ phase: choice(UPDATE_PHASES), atWallMs: Type.Number() })),
  waitsFor: orNull(Type.String()),
  activity: orNull(text("The last line of the package manager or script that is running.")),
});

export const UpdateRunSummarySchema = component("UpdateRunSummary", Type.Object(summary));

export const UpdateReportSchema = component(
  "UpdateReport",
  Type.Object({
    ...summary,
    options: bag("What differs from the defaults."),
    stop: orNull(Type.Object({ cause: choice(UPDATE_STOP_CAUSES), why: Type.String() })),
    nodes: Type.Array(node),
  }),
);

export const UpdateStatusSchema = component(
  "UpdateStatus",
  Type.Object({
    properties: bag("The stored options, with their defaults."),
    nextRunAtWallMs: orNull(Type.Number()),
    run: orNull(ref(UpdateReportSchema)),
  }),
);

true satisfies Same<UpdateStatus, Static<typeof UpdateStatusSchema>>;
