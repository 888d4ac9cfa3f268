import { createApi } from "../../src/api/server.ts";
import { exitCodes } from "../../src/cli/exit-codes.ts";
import { ErrorCatalogue } from "../../src/model/errors.ts";
import { callsPerson, EventCatalogue } from "../../src/model/events.ts";
import { createNlbApi } from "../../src/nlb/api/server.ts";
import type { NlbFacade } from "../../src/nlb/host/facade.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import type { ServiceFacade } from "../../src/service/facade.ts";
import { code, page, sentence, table } from "./markdown.ts";
import type { Pages } from "./markdown.ts";

/** The lists of exit codes, events, errors and API routes. */
export async function cataloguePages(): Promise<Pages> {
  return { "exit-codes.md": exits(), "events.md": events(), "errors.md": errors(), "api.md": await routes() };
}

function exits(): string {
  const rows = exitCodes().map(({ exitCode, meaning, errors: names }) => [
    String(exitCode),
    meaning,
    names.map(code).join(", "),
  ]);
  return page(
    "Exit codes",
    "`muster exit-codes` prints this list. See also the [errors](errors.md).",
    table(["code", "meaning", "errors"], rows),
  );
}

function events(): string {
  const rows = Object.entries(EventCatalogue).map(([name, one]) => [
    String(one.code),
    code(name),
    callsPerson(one.code) ? `${one.level}, needs a person` : one.level,
    one.title,
  ]);
  return page(
    "Events",
    "`muster events` shows these events. Numbers below 20000 have the same meaning as in Windows.",
    table(["number", "name", "level", "when"], rows),
  );
}

function errors(): string {
  return page(
    "Errors",
    "With `--json`, and in the API, an error is an object with `code`, `message`, `field`, `next` and `details`, " +
      "under the key `error`. Words in braces are placeholders.",
    ...Object.entries(ErrorCatalogue).flatMap(([name, { message, next, httpStatus, exitCode }]) => [
      `## ${name}`,
      sentence(message),
      `*Next:* ${sentence(next)} *HTTP status:* ${httpStatus}. *Exit code:* ${exitCode}.`,
    ]),
  );
}

async function routes(): Promise<string> {
  const heading = ["method", "path", "purpose", "query"];
  // No route is called, so the facades can be empty.
  return page(
    "REST API",
    "## Failover cluster",
    "Every node answers for the whole cluster: on its Unix socket, or over TCP with `Authorization: Bearer " +
      "TOKEN`. `/openapi.json` describes the requests and responses.",
    table(heading, await rowsOf(await createApi({} as ServiceFacade, { token: "none" }))),
    "## Load balancing host",
    "A host reports its own state and the last known state of the others: on its Unix socket, and to other hosts " +
      "over TLS. It has its own `/openapi.json`.",
    table(heading, await rowsOf(await createNlbApi({} as NlbFacade, { token: "none" }))),
  );
}

interface Described {
  readonly paths?: Readonly<
    Record<
      string,
      Readonly<
        Record<
          string,
          { readonly summary?: string; readonly parameters?: readonly { readonly in: string; readonly name: string }[] }
        >
      >
    >
  >;
}

async function rowsOf(server: ApiServer): Promise<string[][]> {
  await server.ready();
  const { paths = {} } = (await server.describe()) as Described;
  await server.close();
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { summary, parameters }]) => {
      const query = (parameters ?? [])
        .filter((parameter) => parameter.in === "query")
        .map((parameter) => code(parameter.name));
      return [method.toUpperCase(), code(path), summary ?? "", query.join(", ")];
    }),
  );
}
