import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";

const ADDRESS = "127.0.61.1";
const sandbox = new Sandbox(ADDRESS);
after(() => sandbox.dispose());

test("cluster stop and start on one machine", async () => {
  const launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18611"] });
  const [{ name, ownerNode }] = await launcher.json<[{ name: string; ownerNode: string }]>("role", "list");
  const where = async (): Promise<string> => {
    const role = await launcher.group(name);
    return `${role.state} ${role.ownerNode}`;
  };
  assert.match((await launcher.muster("cluster", "stop", "--dry-run")).stdout, /Offline/);
  assert.equal(await where(), `Online ${ownerNode}`);

  await launcher.json("cluster", "stop");
  assert.equal(await where(), `Offline ${ownerNode}`);
  const start = await launcher.muster("role", "start", name);
  assert.notEqual(start.exitCode, 0);
  assert.match(start.stderr, /muster cluster start/);

  await launcher.json("cluster", "start");
  assert.equal(await where(), `Online ${ownerNode}`);
  assert.equal(await launcher.interrupt(), 0);
});
