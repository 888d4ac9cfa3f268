import * as Type from "typebox";
import { changesTo } from "../../core/index.ts";
import { failures, mutable } from "../../http/answers.ts";
import type { ApiServer, Caller } from "../../http/http-server.ts";
import { ref } from "../../http/schemas.ts";
import type { DocumentChanges } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { typedLine } from "../../model/commands/words.ts";
import { hideSecretsOf, setsWhatIsKept } from "../../service/admission/secret-values.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { ClusterDocumentSchema, DocumentChangesSchema } from "../schemas/document.ts";
import { beforeReading } from "./answers.ts";

/** Some thousand roles. */
export const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

export const ChangesQuerySchema = Type.Object({
  delete: Type.Optional(
    Type.Union([Type.Literal("true"), Type.Literal("false")], {
      description: "Also delete what the document does not name, in the sections that it has.",
    }),
  ),
});

/** What has to be done for the cluster to be as a document says. Whoever wants it does it, command by command. */
export function documentRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/document/changes",
    {
      bodyLimit: DOCUMENT_BYTES_MAX,
      config: { needs: "Read" },
      schema: {
        operationId: "clusterDiff",
        tags: ["cluster"],
        summary: "The commands that make the cluster what a document says",
        querystring: ChangesQuerySchema,
        body: ref(ClusterDocumentSchema),
        response: { 200: DocumentChangesSchema, ...failures },
      },
    },
    async ({ body, query, caller }) => {
      await beforeReading(facade, { consistent: "true" });
      const state = facade.state();
      const { commands, others } = changesTo(state, body, query.delete === "true");
      const isNew = (command: Command): boolean => !setsWhatIsKept(state, facade.secrets, command);
      return mutable(inWords(facade, { commands: mayDoAll(caller) ? commands.filter(isNew) : commands, others }));
    },
  );
}

function mayDoAll(caller: Caller | null): boolean {
  try {
    caller?.check("Full", {});
    return true;
  } catch {
    return false;
  }
}

/** Each command also as it is typed. */
export function inWords(
  facade: ServiceFacade,
  { commands, others }: { readonly commands: readonly Command[]; readonly others: readonly string[] },
): DocumentChanges {
  const typed = (command: Command): string => typedLine(hideSecretsOf(facade.state(), command)) ?? wordsOf(command);
  return { commands: commands.map((command) => ({ command, words: typed(command) })), others };
}

function wordsOf(command: Command): string {
  return command.verb === "database.batch" ? `set ${command.operations.length} keys of the database` : command.verb;
}
