import * as Type from "typebox";
import type { Static } from "typebox";
import { component, names, number, orNull, ref, text } from "../../http/schemas.ts";
import type { ResourceTypeAnswer } from "../../model/calls.ts";
import { GroupState, ResourceState } from "../../model/states.ts";
import type { GroupView, ResourceTypeView, ResourceView } from "../../model/views.ts";
import type { Same } from "./common.ts";
import { KnownSchema, PendingChangesSchema, PropertyBagSchema, PropertyValueSchema, ReasonSchema } from "./common.ts";

/** Roles, resources and their types as they cross the API. */

export const FailuresSchema = Type.Object({ count: Type.Number(), threshold: Type.Number(), periodMs: Type.Number() });

export const GroupSchema = component(
  "Role",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    state: names(GroupState),
    known: orNull(ref(KnownSchema)),
    ownerNode: orNull(Type.String()),
    wantedState: Type.Unsafe<"Online" | "Offline">({ type: "string", enum: ["Online", "Offline"] }),
    movingTo: orNull(Type.String()),
    queuedMoveTo: orNull(Type.String()),
    startsAfter: Type.Array(Type.String()),
    groupSet: orNull(Type.String()),
    waitsFor: Type.Array(Type.String()),
    preferredOwners: Type.Array(Type.String()),
    defaultOwner: orNull(text("Where it ran last or was moved to.")),
    affinityRules: Type.Array(text("Names of the affinity rules it is in.")),
    resources: Type.Array(Type.String()),
    instances: Type.Array(
      Type.Object({
        name: text("Its own name, such as web#2: commands accept it for this instance alone."),
        node: orNull(Type.String()),
        isPrimary: Type.Boolean(),
        state: names(GroupState),
        reason: ref(ReasonSchema),
      }),
    ),
    restartPending: Type.Optional(PendingChangesSchema),
    failoverTime: Type.Optional(
      Type.Object({
        waitMs: orNull(
          Type.Number({ description: "After the loss of its machine; null = until that is known to be off." }),
        ),
        text: Type.String(),
        advice: text("What would shorten the wait."),
      }),
    ),
    generation: Type.Number(),
    reason: ref(ReasonSchema),
    failovers: Type.Object({ count: Type.Number(), threshold: Type.Number(), periodHours: Type.Number() }),
    properties: PropertyBagSchema,
  }),
);

const VersionSchema = Type.Object({
  version: Type.Number(),
  node: Type.String(),
  atWallMs: Type.Number(),
  files: Type.Number(),
  bytes: Type.Number(),
  hasWorked: Type.Boolean({ description: "The resource has started with these files and stayed online." }),
});

export const ResourceSchema = component(
  "Resource",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    group: Type.String(),
    type: Type.String(),
    state: names(ResourceState),
    known: orNull(ref(KnownSchema)),
    ownerNode: orNull(Type.String()),
    nodes: Type.Array(text("All nodes that have it: several if its role has several instances.")),
    wantedState: Type.Unsafe<"Online" | "Offline">({ type: "string", enum: ["Online", "Offline"] }),
    dependency: Type.String(),
    dependents: Type.Array(Type.String()),
    possibleOwners: orNull(Type.Array(Type.String())),
    processId: orNull(Type.Number()),
    reason: ref(ReasonSchema),
    restartPending: Type.Optional(PendingChangesSchema),
    failures: FailuresSchema,
    nextAttemptMs: orNull(Type.Number()),
    properties: PropertyBagSchema,
    privateProperties: PropertyBagSchema,
    checkpoints: orNull(
      Type.Object(
        {
          paths: Type.Array(Type.String()),
          saved: orNull(VersionSchema),
          earlier: Type.Array(VersionSchema, { description: "What a rollback can go back to, newest first." }),
          problem: orNull(text("Why the newest are not saved.")),
        },
        { description: "Files and directories that follow it from node to node." },
      ),
    ),
  }),
);

const PropertyDefinitionSchema = Type.Object({
  name: Type.String(),
  type: Type.Unsafe<"number" | "string" | "boolean" | "stringList">({
    type: "string",
    enum: ["number", "string", "boolean", "stringList"],
  }),
  default: PropertyValueSchema,
  minimum: Type.Optional(Type.Number()),
  maximum: Type.Optional(Type.Number()),
  unset: Type.Optional(Type.Number()),
  oneOf: Type.Optional(Type.Array(Type.String())),
  words: Type.Optional(Type.Record(Type.String(), Type.Number())),
  readOnly: Type.Optional(Type.Boolean()),
  required: Type.Optional(Type.Boolean()),
  unit: Type.Optional(Type.String()),
  description: Type.String(),
});

const resourceTypeFields = {
  name: Type.String(),
  description: Type.String(),
  builtIn: Type.Boolean(),
  properties: PropertyBagSchema,
  privateProperties: Type.Array(PropertyDefinitionSchema),
};

export const ResourceTypeSchema = component("ResourceType", Type.Object(resourceTypeFields));

const CallFiguresSchema = Type.Object({
  node: Type.String(),
  type: Type.String(),
  entry: text("The function of the type: online, isAlive …"),
  calls: Type.Number(),
  failed: number("Calls that threw, or reported the resource as not alive."),
  late: number("Did not answer within their time limit."),
  totalMs: Type.Number(),
  longestMs: Type.Number(),
});

export const ResourceTypeAnswerSchema = component(
  "ResourceTypeAnswer",
  Type.Object({
    ...resourceTypeFields,
    calls: Type.Array(CallFiguresSchema, {
      description: "Call statistics of each reachable node since its service started.",
    }),
  }),
);

// The compiler checks that schemas and types match.
true satisfies Same<GroupView, Static<typeof GroupSchema>>;
true satisfies Same<ResourceView, Static<typeof ResourceSchema>>;
true satisfies Same<ResourceTypeView, Static<typeof ResourceTypeSchema>>;
true satisfies Same<ResourceTypeAnswer, Static<typeof ResourceTypeAnswerSchema>>;
