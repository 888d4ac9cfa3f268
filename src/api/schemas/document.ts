import * as Type from "typebox";
import { BACKUP_FORMAT, KINDS_WITH_IDS } from "../../model/cluster-backup.ts";
import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { ClusterDocument } from "../../model/cluster-document.ts";
import { clusterFileShape, storedDocumentShape } from "../../model/cluster-file/declaration.ts";
import type { ClusterFile } from "../../model/cluster-file/entries.ts";
import { apiSchemaOf } from "../../model/cluster-file/schemas.ts";
import { backupCommands } from "../../model/commands/backups.ts";
import { DATABASE_VALUE_SCHEMA } from "../../model/commands/cluster.ts";
import { schemaOf } from "../../model/commands/declaration.ts";
import type { Declaration } from "../../model/commands/declaration.ts";
import { poolCommands } from "../../model/commands/pools.ts";
import type { DatabaseValue } from "../../model/objects.ts";
import { closed, component, ref } from "../../platform/http/schemas.ts";

/** The configuration of a cluster, as it crosses the API. What is not known in it is refused. */

export const ClusterDocumentSchema = component(
  "ClusterDocument",
  Type.Unsafe<ClusterDocument>(apiSchemaOf(storedDocumentShape)),
);

export const ClusterFileSchema = Type.Unsafe<ClusterFile>(apiSchemaOf(clusterFileShape));

const savedAs = (command: Pick<Declaration, "fields">) =>
  Type.Array(Type.Unsafe(schemaOf(command, Object.keys(command.fields))));

const idsByName = Type.Optional(Type.Record(Type.String(), Type.String({ maxLength: 256 })));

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
      roleIds: idsByName,
      ids: Type.Optional(Type.Object(Object.fromEntries(KINDS_WITH_IDS.map((kind) => [kind, idsByName])), closed)),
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
