import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { generate } from "openapi-typescript-codegen";
import { openOffice, TOKEN } from "./cluster.ts";

/** What a common generator makes of /openapi.json: it compiles, and works. */

const root = join(import.meta.dirname, "..", "..");
const USE = `
import { ApiError, Muster } from "./client";

export async function use(url: string, token: string): Promise<unknown[]> {
  const { role, node, database, balancing } = new Muster({ BASE: url, TOKEN: token });
  const before = await role.roleShow({ group: "web" });
  // @ts-expect-error a role is needed
  const without = () => role.roleShow({});
  const { done } = await role.roleMove({ group: "web", requestBody: { node: "n2" } });
  const { id } = await role.roleCreate({ requestBody: { name: "shop" }, dryRun: false, timeoutMs: 5_000 });
  const created = (await role.roleShow({ group: id!, consistent: true })).name;
  // @ts-expect-error the forwarded routes have types too
  const balanced = async () => (await balancing.balancingStatus()).nonsense;
  const names = (await node.nodeList({})).map(({ name }) => name);
  const value = { type: "string", value: "blue" } as const;
  await database.databaseBatch({ requestBody: { operations: [{ operation: "set", key: "shop/colour", value }] } });
  const colour = (await database.databaseGet({ key: "shop/colour" })).value;
  const refused = await role
    .roleStart({ group: "none", requestBody: {} })
    .catch((error: unknown) => error instanceof ApiError && error.body.error.code);
  const { ownerNode } = await role.roleShow({ group: "WEB" });
  return [before.state, before.ownerNode, done, ownerNode, names, colour, refused, typeof without, created];
}
`;

test("a client that was generated from the API's description compiles and works", async () => {
  const place = mkdtempSync(join(tmpdir(), "muster-generated-"));
  const { api, url } = await openOffice();
  try {
    const described = await fetch(`${url}/openapi.json`, { headers: { authorization: `Bearer ${TOKEN}` } });
    const input = (await described.json()) as Record<string, unknown>;
    await generate({ input, output: join(place, "client"), clientName: "Muster", useOptions: true });
    const file = join(place, "use.ts");
    writeFileSync(file, USE);
    const options = "--noEmit --strict --module esnext --moduleResolution bundler --target es2024 --lib es2024,dom";
    const parts = [...options.split(" "), "--types", "", file];
    const checked = spawnSync(join(root, "node_modules/.bin/tsc"), parts, { cwd: place, encoding: "utf8" });
    assert.equal(checked.status, 0, checked.stdout);
    const outfile = join(place, "use.mjs");
    await build({ entryPoints: [file], outfile, bundle: true, format: "esm", platform: "node" });
    const { use } = (await import(pathToFileURL(outfile).href)) as {
      readonly use: (url: string, token: string) => Promise<unknown[]>;
    };
    const names = ["n1", "n2", "n3"];
    const found = ["Online", "n1", true, "n2", names, "blue", "MUSTER_GROUP_NOT_FOUND", "function", "shop"];
    assert.deepEqual(await use(url, TOKEN), found);
  } finally {
    rmSync(place, { recursive: true, force: true });
    await api.close();
  }
});
