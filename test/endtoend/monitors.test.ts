import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { ResourceTypeAnswer } from "../../src/model/calls.ts";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const sandbox = new Sandbox("127.0.23.1");
after(() => sandbox.dispose());

/** Exits when a control file requests it. */
const BRITTLE = (path: string): string => `
import { existsSync, rmSync } from "node:fs";
export default {
  name: "Brittle",
  properties: { LooksAlivePollInterval: 100 },
  online(context) { context.spawn("sleep", ["1000"]); },
  looksAlive() {
    if (existsSync(${JSON.stringify(path)})) { rmSync(${JSON.stringify(path)}); process.exit(3); }
    return true;
  },
};`;

test("a type that crashes its monitor: other roles keep running, and its resource gets its own monitor", async () => {
  const directory = sandbox.path("cluster");
  mkdirSync(join(directory, "resource-types"), { recursive: true, mode: 0o700 });
  const trouble = sandbox.path("trouble");
  writeFileSync(join(directory, "resource-types", "brittle.mjs"), BRITTLE(trouble));
  const launcher = await Launcher.start(sandbox, {
    directory,
    options: ["--nodes", "1", "--address", "127.0.23.1"],
    program: ["sleep", "100000"],
  });
  const resource = async (name: string): Promise<ResourceView> =>
    launcher.get(`/v1/resources/${encodeURIComponent(name)}`);
  await until("its type", async () =>
    (await launcher.get<{ name: string }[]>("/v1/resource-types")).some(({ name }) => name === "Brittle"),
  );
  await launcher.json("role", "create", "glass");
  await launcher.json("resource", "create", "vase", "--role", "glass", "--type", "Brittle", "RestartThreshold=1000");
  await launcher.json("role", "start", "glass");
  const [program] = (await launcher.get<ResourceView[]>("/v1/resources")).filter(({ name }) => name !== "vase");
  const broken = (await resource("vase")).processId;
  writeFileSync(trouble, "");
  const vase = await until("it to be back", async () => {
    const now = await resource("vase");
    return now.state === "Online" && now.processId !== broken && now;
  });
  assert.equal(vase.properties["SeparateMonitor"], 2);
  assert.equal((await resource(program!.name)).processId, program!.processId, "the other role ran on");
  const events = await launcher.json<ClusterEvent[]>("events");
  const textOf = (code: number): string | undefined => events.findLast((event) => event.code === code)?.text;
  assert.match(textOf(EventCatalogue.ResourceFailed.code) ?? "", /its resource monitor stopped: exited with code 3/);
  assert.match(textOf(EventCatalogue.MonitorDied.code) ?? "", /Its resources have stopped, too: 'vase'/);
  assert.match(textOf(EventCatalogue.MonitorSeparated.code) ?? "", /'vase' gets .* looksAlive of 'vase' crashed/);
  // An administrator has the last word.
  await launcher.json("resource", "set", "vase", "SeparateMonitor=0");
  assert.equal((await resource("vase")).properties["SeparateMonitor"], 0);

  await until("its figures", async () =>
    (await launcher.json<ResourceTypeAnswer>("type", "show", "Brittle")).calls.some(
      ({ node, type, entry, calls }) => node === "n1" && type === "Brittle" && entry === "looksAlive" && calls > 3,
    ),
  );
  assert.equal(await launcher.interrupt(), 0);
  await sandbox.assertNothingLeft();
});
