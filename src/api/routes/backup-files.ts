import * as Type from "typebox";
import { BACKUP_FILES_MAX, BACKUP_FILES_PATH } from "../../model/backups/files.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { listBackupFiles } from "../procedures/backups/files.ts";
import { Work } from "../procedures/work.ts";
import { NameSchema, responses } from "../schemas/common.ts";

const Text = (description: string, maxLength = 64) =>
  Type.Optional(Type.String({ minLength: 1, maxLength, description }));
const Query = Type.Object(
  {
    role: NameSchema,
    path: Text("A directory or file, as the role sees it; default: the top.", 4_096),
    backup: Text("The id of the backup; default: the newest."),
    before: Text("The newest backup from before this time: 2026-05-04T02:00, 02:00 or 3d."),
    target: Text("Only backups in this target."),
    fromCluster: Text("Use the backups of the cluster with this name or id."),
    recursive: Type.Optional(choice(["true", "false"], "Also list the directories below it.")),
  },
  { additionalProperties: false },
);

/** The listing of a backup, which shows the names of files, so it is not for users who may only read. */
export function backupFileRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    BACKUP_FILES_PATH,
    {
      config: { needs: "Full" },
      schema: {
        operationId: "backupFiles",
        tags: ["backup"],
        summary: `The contents of a role's backup, with at most ${BACKUP_FILES_MAX} files`,
        querystring: Query,
        response: responses("backupFiles"),
      },
    },
    async (request) => {
      const { recursive, ...query } = request.query;
      return listBackupFiles(new Work(facade, request), { ...query, isRecursive: recursive === "true" });
    },
  );
}
