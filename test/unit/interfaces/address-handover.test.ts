import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { serverRole } from "../api/servers.ts";
import { addReplicatedRole, reportAll } from "./replicated-role.ts";
import { directory } from "./rows.ts";
import { openSite } from "./site.ts";

/** The database `orders` takes the address that the file server `files` has had. */

const EXPORT = join(directory, "handover.yaml");
const HANDOVER = [
  "resource set 'files address' Address=192.0.2.62",
  "resource set 'orders address' Address=192.0.2.61",
];

async function open() {
  const site = openSite();
  const { facade } = site;
  await addReplicatedRole(facade, ["n1", "n2", "n3"]);
  for (const command of serverRole("files", "file-server", "192.0.2.61")) await facade.command(command);
  const send = facade.command.bind(facade);
  facade.command = (...given) => send(...given).finally(() => reportAll(facade));
  const run = async (...lines: string[]): Promise<string> => {
    let output = "";
    for (const line of lines) output = await site.muster(parseCommandLine(line));
    return output;
  };
  const refusalOf = (line: string): Promise<MusterError> => run(line).then(assert.fail, (error: MusterError) => error);
  await run("role start files");
  return { ...site, run, refusalOf };
}

test("a role is not restarted while another still runs with its new address", async () => {
  const { run, refusalOf, client } = await open();
  await run(...HANDOVER);
  for (const what of ["role restart orders", "resource restart 'orders address'", "resource restart 'orders database'"])
    assert.match((await refusalOf(`${what} --timeout 1s`)).next, /muster resource restart 'files address'/);
  assert.equal((await client.ask("role show", "orders")).restartPending?.[0]?.from, "192.0.2.70");
  await run("resource restart 'files address'", "role restart orders --no-wait");
});

test("two roles that each run with the new address of the other are advised to stop one", async () => {
  const { run, refusalOf } = await open();
  await run(...HANDOVER, "resource set 'files address' Address=192.0.2.70");
  const { next } = await refusalOf("role restart orders --timeout 1s");
  assert.match(next, /muster role stop files && muster role restart orders && muster role start files/);
  await run("role stop files", "role restart orders --no-wait");
});

test("apply --restart first restarts the resource that frees an address", async () => {
  const { run, client } = await open();
  await run("role create web --address 192.0.2.80 --no-wait -- /srv/web", `cluster export ${EXPORT}`);
  const text = readFileSync(EXPORT, "utf8");
  await run("resource set 'web address' Address=192.0.2.81", "resource set 'files address' Address=192.0.2.80");
  writeFileSync(EXPORT, text.replaceAll("192.0.2.80", "192.0.2.81").replaceAll("192.0.2.61", "192.0.2.80"));
  assert.match(await run(`cluster apply ${EXPORT} --restart`), /restart 'web address'[^]*restart 'files address'/);
  assert.equal((await client.ask("role show", "files")).restartPending, undefined);
});

test("apply --restart fails while a role of the file does not serve, also if it changes nothing", async () => {
  const { run, refusalOf, client } = await open();
  await run("resource set 'orders address' RestartAction=none", `cluster export ${EXPORT}`);
  await run(`cluster apply ${EXPORT} --restart`);
  await client.command({ verb: "resource.fail", resource: "orders address" });
  assert.match((await refusalOf(`cluster apply ${EXPORT} --restart --timeout 1s`)).message, /orders/);
});
