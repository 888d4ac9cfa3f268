import * as Type from "typebox";
import {
  asGivenInFile,
  changesToSliced,
  entryChangesText,
  fork,
  pendingOfRole,
  shownLine,
  withoutUnits,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { DocumentChanges } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { limits } from "../../model/limits.ts";
import { flatMapSliced } from "../../model/sliced.ts";
import type { Sliced } from "../../model/sliced.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { ref } from "../../platform/http/schemas.ts";
import { setsWhatIsKept } from "../../service/admission/secret-values.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { isAdministrator, runnerOf } from "../callers.ts";
import { responses } from "../schemas/common.ts";
import { ClusterDocumentSchema } from "../schemas/document.ts";
import { beforeReading } from "./answers.ts";

const KEYS_SHOWN = 8;

export const ChangesQuerySchema = Type.Object({
  delete: Type.Optional(
    Type.Union([Type.Literal("true"), Type.Literal("false")], {
      description: "Also delete what the document does not name, in the sections that it has.",
    }),
  ),
});

const DiffQuerySchema = Type.Object({
  ...ChangesQuerySchema.properties,
  force: Type.Optional(Type.Literal("true", { description: "Also for resources that no node can run yet." })),
  check: Type.Optional(
    Type.Union([Type.Literal("true"), Type.Literal("false")], {
      description: "For administrators: fail if one of the commands would be refused.",
    }),
  ),
});

/** Computes the commands that make the cluster match a document. The client runs them one by one. */
export function documentRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/document/changes",
    {
      bodyLimit: limits.documentRequest.max,
      config: { needs: "Read" },
      schema: {
        operationId: "clusterDiff",
        tags: ["cluster"],
        summary: "The commands that make the cluster match a document",
        querystring: DiffQuerySchema,
        body: ref(ClusterDocumentSchema),
        response: responses("documentChanges"),
      },
    },
    async (request) => {
      const { body, query } = request;
      await beforeReading(facade, { consistent: "true" });
      const state = fork(facade.state());
      const run = runnerOf(request);
      const document = withoutUnits(state, body);
      const changes = await run(changesToSliced(state, document, query.delete === "true"));
      const { commands, others, warnings = [] } = changes;
      // The comparison reveals whether a guessed secret is right.
      const isKept = (command: Command): boolean =>
        isAdministrator(request) && setsWhatIsKept(state, facade.secrets, command);
      const forced = (command: Command): Command =>
        query.force === "true" && (command.verb === "resource.create" || command.verb === "resource.set")
          ? { ...command, force: true }
          : command;
      const marked = await run(flatMapSliced(commands, (command) => [asGivenInFile(state, command)]));
      const needed = await run(flatMapSliced(marked, (command) => (isKept(command) ? [] : [forced(command)])));
      if (query.check === "true" && isAdministrator(request))
        await facade.whatIf(
          needed.map((command) => ({ what: "command", command })),
          run,
          true,
        );
      const restartPending = Object.keys(document.roles ?? {}).flatMap((name) => {
        const role = state.tables.groups.get(state.groupIdNamed(name) ?? "");
        return role === undefined ? [] : (pendingOfRole(state, role).restartPending ?? []);
      });
      return {
        ...(await run(asText(state, { commands: needed, others }))),
        restartPending,
        warnings,
      };
    },
  );
}

/** Each command also as it is typed, or in words if that would be unreadable. */
export function* asText(
  state: ClusterState,
  { commands, others }: { readonly commands: readonly Command[]; readonly others: readonly string[] },
): Sliced<DocumentChanges> {
  const typed = (command: Command): string =>
    entryChangesText(state, command) ?? shownLine(state, command) ?? textOf(command);
  return { commands: yield* flatMapSliced(commands, (command) => [{ command, words: typed(command) }]), others };
}

function textOf(command: Command): string {
  if (command.verb === "disk.await") return `let disks without a fence wait for ${command.nodes.join(", ")}`;
  if (command.verb === "backuptarget.create") return `add the backup target ${command.name}`;
  if (command.verb === "restore.generations") return "continue the fencing tokens above those of the old cluster";
  if (command.verb === "restore.link") return `give the role ${command.group} its earlier backups`;
  if (command.verb === "second-factor.set") return `give the user ${command.user} the second factor of the backup`;
  if (command.verb === "backupjob.create") return `add the backup job ${command.name}`;
  if (command.verb !== "database.batch") return command.verb;
  const named = command.operations.slice(0, KEYS_SHOWN).map(({ operation, key }) => `${operation} ${key}`);
  const more = command.operations.length - named.length;
  return `in the database: ${named.join(", ")}${more > 0 ? `, and ${more} more` : ""}`;
}
