import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";

const ADDRESS = "127.0.32.1";
const sandbox = new Sandbox(ADDRESS);
after(() => sandbox.dispose());

test("the owner really crashes, and clients report the length of the outage", async () => {
  const launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18321"] });
  const [{ name, ownerNode }] = await launcher.json<[{ name: string; ownerNode: string }]>("role", "list");
  const url = `http://${ADDRESS}:18321/`;
  const refused = await launcher.muster("role", "crash-test", name, "--url", url);
  assert.equal(refused.exitCode, 2, refused.stdout);
  assert.match(refused.stderr, new RegExp(`${ownerNode} will crash.*--yes`));
  assert.equal((await launcher.group(name)).ownerNode, ownerNode);

  type Outcome = { from: string; to: string; outageMs: number; attempts: number; failed: number };
  const outcome = await launcher.json<Outcome>("role", "crash-test", name, "--url", url, "--yes");
  assert.equal(outcome.from, ownerNode);
  assert.ok(outcome.outageMs > 20 && outcome.failed > 0 && outcome.failed < outcome.attempts, JSON.stringify(outcome));
  assert.equal((await launcher.group(name)).ownerNode, outcome.to);
  assert.equal(await launcher.interrupt(), 0);
});
