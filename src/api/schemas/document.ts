import * as Type from "typebox";
import type { TSchema } from "typebox";
import { BACKUP_FORMAT } from "../../model/cluster-backup.ts";
import type { ClusterBackup } from "../../model/cluster-backup.ts";
import { DOCUMENT_VERSION } from "../../model/cluster-document.ts";
import type { ClusterDocument } from "../../model/cluster-document.ts";
import { backupCommands } from "../../model/commands/backups.ts";
import { DATABASE_VALUE_SCHEMA } from "../../model/commands/cluster.ts";
import { schemaOf } from "../../model/commands/declaration.ts";
import type { Declaration } from "../../model/commands/declaration.ts";
import { BAG_SCHEMA } from "../../model/commands/field.ts";
import { poolCommands } from "../../model/commands/pools.ts";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import { REALM_SETTINGS, REALM_TYPES } from "../../model/logins/realms.ts";
import type { DatabaseValue } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { Access, AffinityRuleType, FaultDomainType, WitnessKinds } from "../../model/states.ts";
import { choice, closed, component, ref, text } from "../../platform/http/schemas.ts";
import { NameSchema } from "./common.ts";

/** The configuration of a cluster as a document, as it crosses the API. What is not known in it is refused. */

const DEPENDENCY_MAX = 4_096;
/** No section can have more: it is the limit for roles. */
const ENTRIES_MAX = 10_000;

const properties = Type.Optional(Type.Unsafe<PropertyBag>(BAG_SCHEMA));
const byName = <Schema extends TSchema>(schema: Schema) =>
  Type.Optional(Type.Record(Type.String(), schema, { maxProperties: ENTRIES_MAX }));
const namesOf = (description: string) => Type.Optional(Type.Array(NameSchema, { description }));
const startsAfter = namesOf("Roles and orders that must be ready first.");
const rolesOf = namesOf("Names of roles.");

const SubscriptionSchema = Type.Object(
  {
    filter: text("The name that the tool gave to its filter."),
    listener: text("The name that it gave to its listener."),
    query: text("Which events it wants, in WQL."),
  },
  closed,
);

const ResourceDocumentSchema = Type.Object(
  {
    type: Type.String({ maxLength: 64 }),
    online: Type.Optional(Type.Boolean({ description: "Absent = as its role." })),
    primary: Type.Optional(Type.Boolean({ description: "Only the primary of the role has it." })),
    needs: Type.Optional(Type.String({ maxLength: DEPENDENCY_MAX, description: "[a] and ([b] or [c])" })),
    possibleOwners: namesOf("Nodes that may run it; absent = every node."),
    checkpoints: Type.Optional(Type.Array(text("A file or directory that follows it."))),
    properties,
  },
  closed,
);

const RoleDocumentSchema = Type.Object(
  {
    online: Type.Optional(Type.Boolean({ description: "false = it is not to run." })),
    instances: Type.Optional(Type.Union([Type.Integer({ minimum: 1 }), Type.Literal("all")])),
    preferredOwners: namesOf("Nodes, the best first."),
    startsAfter,
    properties,
    resources: byName(ResourceDocumentSchema),
  },
  closed,
);

export const ClusterDocumentSchema = component(
  "ClusterDocument",
  Type.Unsafe<ClusterDocument>(
    Type.Object(
      {
        version: Type.Optional(
          Type.Literal(DOCUMENT_VERSION, { description: "Absent = durations may be bare numbers in Windows' units." }),
        ),
        name: NameSchema,
        properties,
        witness: Type.Optional(Type.Object({ kind: choice(WitnessKinds), properties }, closed)),
        updates: Type.Optional(Type.Object({ properties }, closed)),
        sites: byName(
          Type.Object(
            {
              type: choice(Object.keys(FaultDomainType)),
              in: Type.Optional(NameSchema),
              location: Type.Optional(Type.String()),
              description: Type.Optional(Type.String()),
            },
            closed,
          ),
        ),
        nodes: byName(Type.Object({ site: Type.Optional(NameSchema), properties }, closed)),
        networks: byName(Type.Object({ properties }, closed)),
        roles: byName(RoleDocumentSchema),
        orders: byName(Type.Object({ roles: rolesOf, startsAfter, properties }, closed)),
        rules: byName(
          Type.Object(
            {
              type: choice(Object.keys(AffinityRuleType)),
              roles: rolesOf,
              soft: Type.Optional(Type.Boolean()),
              enabled: Type.Optional(Type.Boolean()),
            },
            closed,
          ),
        ),
        realms: byName(
          Type.Object(
            {
              type: choice(REALM_TYPES),
              ...Object.fromEntries(REALM_SETTINGS.map((name) => [name, Type.Optional(Type.String())])),
            },
            closed,
          ),
        ),
        users: byName(
          Type.Object(
            {
              access: choice(Object.keys(Access)),
              roles: rolesOf,
              login: Type.Optional(Type.String()),
              certificate: Type.Optional(Type.String()),
              realm: Type.Optional(NameSchema),
              membersOf: Type.Optional(Type.String()),
              passwordHash: Type.Optional(Type.String()),
            },
            closed,
          ),
        ),
        alerts: byName(
          Type.Object(
            {
              to: Type.String(),
              level: Type.Optional(choice(EVENT_LEVELS)),
              subscription: Type.Optional(SubscriptionSchema),
            },
            closed,
          ),
        ),
      },
      closed,
    ),
  ),
);

const savedAs = (command: Pick<Declaration, "fields">) =>
  Type.Array(Type.Unsafe(schemaOf(command, Object.keys(command.fields))));

export const ClusterBackupSchema = Type.Unsafe<ClusterBackup>(
  Type.Object(
    {
      format: Type.Literal(BACKUP_FORMAT),
      version: Type.String(),
      clusterId: Type.String(),
      madeAt: Type.String(),
      document: ref(ClusterDocumentSchema),
      nodes: Type.Optional(Type.Array(Type.String())),
      pools: Type.Optional(savedAs(poolCommands["pool.create"])),
      roleIds: Type.Optional(Type.Record(Type.String(), Type.String({ maxLength: 256 }))),
      backups: Type.Optional(
        Type.Object(
          {
            targets: savedAs(backupCommands["backuptarget.create"]),
            jobs: savedAs(backupCommands["backupjob.create"]),
          },
          closed,
        ),
      ),
      database: Type.Record(Type.String({ maxLength: 256 }), Type.Unsafe<DatabaseValue>(DATABASE_VALUE_SCHEMA)),
    },
    closed,
  ),
);
