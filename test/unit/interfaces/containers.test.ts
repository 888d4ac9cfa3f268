import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { readFrames } from "../../../src/client/shell-frames.ts";
import { runArguments } from "../../../src/drivers/containers/run-arguments.ts";
import { readContainer } from "../../../src/model/containers/settings.ts";
import { hasEnded, readProcess } from "../../../src/platform/process-table.ts";
import { fakePodman } from "../../support/fake-podman.ts";
import { until } from "../../support/until.ts";
import { composeOf, withContainers, withFormerContainer } from "./container-rows.ts";
import { openSite, TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));

/** As with Podman, the command has a session of its own, and outlives the client. */
const EXEC = `while case $1 in muster-*) false;; esac; do case $1 in --env=*) export "\${1#--env=}";; esac; shift; done
shift; exec setsid --fork --wait "$@"`;

async function runningSite(): Promise<Site> {
  const site = openSite();
  await withContainers(site);
  await site.client.command({ verb: "group.online", group: "app" });
  await site.client.command({ verb: "group.move", group: "app", node: site.facade.nodeName });
  fakePodman(EXEC);
  return site;
}

test("role log names the container of each line, and selects one", async (context) => {
  const site = await runningSite();
  context.mock.method(site.facade.output, "list", async ({ resources }: { resources: { name: string }[] }) => ({
    lines: resources
      .filter(({ name }) => name.includes("container"))
      .map(({ name }) => ({ atMs: 0, node: "n1", resource: name, text: "ready" })),
    missing: [],
  }));
  assert.match(await site.muster(["role", "log", "app"]), /^.* n1 {2}db: ready\n.* n1 {2}web: ready\n$/);
  assert.match(await site.muster(["role", "log", "app", "--container", "db"]), /^.* n1 {2}db: ready\n$/);
  await assert.rejects(site.muster(["role", "log", "app", "--container", "cache"]), /web, db/);
});

test("role show has the name of an image without its digest", async () => {
  const site = await runningSite();
  assert.match(await site.muster(["role", "show", "app"]), /^Image: example.org\/app:1$/m);
});

test("role shell passes on the input, both outputs and the exit code, and is audited without arguments", async () => {
  const site = await runningSite();
  const args = ["role", "shell", "app", "--container", "db", "--", "sh", "-c", "cat; echo 'a b' >&2; exit 7"];
  const env = { ...process.env, MUSTER_CONNECT: site.url, MUSTER_TOKEN: TOKEN };
  const child = spawn(process.execPath, [MUSTER, ...args], { env });
  const input = "0123456789\n".repeat(100_000);
  child.stdin.end(input);
  const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  assert.deepEqual({ errors, code, isWhole: output === input }, { errors: "a b\n", code: 7, isWhole: true });
  assert.match(site.facade.written.join("\n"), /muster role shell app --container db -- sh(?! -c)/);
});

test("the processes of a shell are killed when its client goes away", async () => {
  const { client } = await runningSite();
  const command = "sh -c 'env -i sleep 600 & one=$!; setsid sleep 600 & echo $$ $one $!; wait'";
  const peer = await client.webSocket("/v1/groups/app/shell", { container: "db", command });
  const { value } = await readFrames(peer).next();
  const processIds = String(value![1]).trim().split(" ").map(Number);
  const running = () => processIds.flatMap((one) => readProcess(one) ?? []).filter((one) => !hasEnded(one));
  assert.equal(running().length, 3);
  peer.destroy();
  await until("they are killed", () => running().length === 0);
});

test("role shell refuses a stopped container, and one of release 0.5.0", async () => {
  const site = await runningSite();
  await assert.rejects(site.muster(["role", "shell", "app"]), /web, db/);
  await assert.rejects(site.muster(["role", "shell", "app", "db"]), /after --container/);
  await site.client.command({ verb: "group.offline", group: "app" });
  await assert.rejects(site.muster(["role", "shell", "app", "--container", "db"]), {
    code: "MUSTER_RESOURCE_NOT_ONLINE",
  });
  const former = openSite();
  await withFormerContainer(former);
  await assert.rejects(former.muster(["role", "shell", "app"]), /release 0\.5\.0/);
});

test("role update gives a running container a new volume before it stops it", async (context) => {
  const site = openSite();
  await withContainers(site);
  await site.client.command({ verb: "group.online", group: "app" });
  const sent = context.mock.method(site.facade, "command");
  const composeContent = `${composeOf("web", "db")}\n    volumes: [rows:/rows]\nvolumes:\n  rows:`;
  await site.client.procedure("role update", { group: "app", composeContent, disk: "data" });
  const commands = sent.mock.calls.map(({ arguments: [command] }) => JSON.stringify(command));
  const kept = commands.findIndex((one) => one.includes("/rows source="));
  const stopped = commands.findIndex((one) => one.includes("resource.offline"));
  assert.ok(kept >= 0 && kept < stopped, commands.join("\n"));
});

test("the dry run of role convert shows no stored secret", async () => {
  const site = openSite();
  await withFormerContainer(site);
  const privateProperties = { Environment: ["DB_PASSWORD=canary"] };
  await site.client.command({ verb: "resource.set", resource: "app program", privateProperties });
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  const url = `${site.url}/v1/groups/app/conversion?dryRun=true`;
  const output = await (await fetch(url, { method: "POST", headers, body: "{}" })).text();
  assert.match(output, /confined container/);
  assert.doesNotMatch(output, /canary/);
});

test("on the node's network, %ADDRESS% is the address of the role", () => {
  const place = { name: "c", directory: "/d", controlGroup: "/g", roleAddress: "10.0.0.5", firstUserId: 0 };
  const rest = { mounts: [], passedVariables: [], tasksMax: 0, limits: { nofile: 1, nproc: 1 } };
  const values = { Image: `sha256:${"1".repeat(64)}`, Command: "--listen %ADDRESS%" };
  const addressWith = (NodeNetwork: number) =>
    runArguments(readContainer({ ...values, NodeNetwork }), { ...place, ...rest }).at(-1);
  assert.deepEqual([0, 1].map(addressWith), ["0.0.0.0", "10.0.0.5"]);
});

test("role convert changes nothing in a stopped role that is on hold", async () => {
  const site = openSite();
  await withFormerContainer(site);
  await site.client.command({ verb: "group.offline", group: "app" });
  await site.client.command({ verb: "group.set", group: "app", properties: { OnHold: 1 } });
  const before = site.summary();
  await assert.rejects(site.client.procedure("role convert", { group: "app" }), { code: "MUSTER_ON_HOLD" });
  assert.equal(site.summary(), before);
});
