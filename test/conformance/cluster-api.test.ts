import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { Command as Program } from "commander";
import { controlCodes } from "../../scripts/cluster-api/control-codes.ts";
import { functions } from "../../scripts/cluster-api/functions.ts";
import { createApi } from "../../src/api/server.ts";
import { createProgram } from "../../src/cli/program.ts";
import { ClusterClient } from "../../src/client/cluster-client.ts";
import { queries } from "../../src/client/queries.ts";
import type { Declaration } from "../../src/model/commands/declaration.ts";
import { commands } from "../../src/model/commands/index.ts";
import { namedCommands } from "../../src/model/commands/syntax.ts";
import type { ServiceFacade } from "../../src/service/facade.ts";
import { API_FUNCTIONS } from "./facts.ts";

/** docs/reference/cluster-api.md: each Windows function has an equivalent that exists, or a reason for having none. */

let routes: ReadonlySet<string>;
before(async () => {
  const api = await createApi({} as ServiceFacade, { token: "none" });
  await api.ready();
  const { paths = {} } = (await api.describe()) as { readonly paths?: Readonly<Record<string, object>> };
  routes = new Set(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods ?? {}).map((method) => `${method.toUpperCase()} ${path}`),
    ),
  );
  await api.close();
});

function exists(here: string): boolean {
  const [kind = "", ...args] = here.split(" ");
  const name = args.join(" ");
  switch (kind) {
    case "run":
      return (namedCommands.get(name)?.declaration.api ?? null) !== null;
    case "ask":
      return name in queries;
    case "send":
      return name in commands && (commands[name as keyof typeof commands] as Declaration).api !== null;
    case "call":
      return typeof ClusterClient.prototype[name as "whatIf"] === "function";
    case "muster":
      return (
        args.reduce<Program | undefined>(
          (command, word) => command?.commands.find((one) => one.name() === word),
          createProgram(),
        )?.commands.length === 0
      );
    default:
      return routes.has(here);
  }
}

test("every family has as many functions as Windows', each of them once", () => {
  const names = functions.map(({ counterparts }) => counterparts.flatMap((one) => one.names));
  assert.deepEqual(
    names.map((family) => family.length),
    API_FUNCTIONS,
  );
  assert.equal(new Set(names.flat()).size, 284);
});

for (const family of [...functions, controlCodes])
  test(`${family.title}: what is named exists, and without anything there is a reason`, () => {
    for (const { names, here, note } of family.counterparts) {
      assert.deepEqual([names[0], here.filter((one) => !exists(one))], [names[0], []]);
      assert.ok(here.length > 0 || note.length > 10, names[0]);
    }
  });
