import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, text } from "../../http/schemas.ts";
import { OPERATION_KINDS, OPERATION_STATUSES } from "../../model/operations.ts";
import type { OperationView } from "../../model/operations.ts";
import type { Same } from "./common.ts";

export const OperationSchema = component(
  "Operation",
  Type.Object({
    id: Type.Integer(),
    kind: choice(OPERATION_KINDS),
    resource: orNull(text("What it works on; null = the whole cluster, or that was deleted.")),
    node: orNull(text("Where the work is done; null = on all nodes.")),
    title: Type.String(),
    status: choice(OPERATION_STATUSES),
    beganAtWallMs: Type.Number(),
    finishedAtWallMs: orNull(Type.Number()),
    result: text("Empty while it is running."),
    isCancellable: Type.Boolean(),
    waitsFor: orNull(Type.String()),
    progress: orNull(
      Type.Object({ fraction: Type.Number({ description: "From 0 to 1." }), leftMs: orNull(Type.Number()) }),
    ),
  }),
);

true satisfies Same<OperationView, Static<typeof OperationSchema>>;
