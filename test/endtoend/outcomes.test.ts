import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

/** The exit code and the message of a command report what became of it. */

const sandbox = new Sandbox("127.0.58.1");
let launcher: Launcher;
before(async () => {
  launcher = await Launcher.start(sandbox, {
    options: ["--nodes", "1", "--address", "127.0.58.1"],
    program: ["sleep", "1000"],
  });
});
after(() => sandbox.dispose());

const LOOP = "while :; do sleep 0.1; done";

test("a wait that runs out is no failure: the stop continues, and the message states that", async () => {
  const done = sandbox.path("done");
  const program = `trap "until [ -e ${done} ]; do sleep 0.1; done; exit" TERM; ${LOOP}`;
  await launcher.muster("role", "create", "slow", "StopTimeout=5m", "--", "sh", "-c", program);
  const stop = await launcher.muster("role", "stop", "slow", "--timeout", "2s", "--json");
  assert.notEqual(stop.exitCode, 0);
  assert.notEqual(stop.exitCode, 1, "that is the code of a failure");
  assert.match(`${stop.error().message} ${stop.error().next}`, /goes on|continues|still/);
  writeFileSync(done, "");
  await until("it is offline", async () => (await launcher.group("slow")).state === "Offline");
});

test("a role whose program exits at once is not reported as created and running", async () => {
  const created = await launcher.muster("role", "create", "broken", "--", "sh", "-c", "echo no licence >&2; exit 3");
  assert.equal(created.exitCode, 1);
  assert.match(created.stderr, /no licence/);
});

test("a start that cannot happen reports why, and what helps", async () => {
  await launcher.muster("role", "create", "later", "--", "sleep", "1000");
  await launcher.json("role", "stop", "later");
  await launcher.json("role", "set", "later", "--starts-after", "slow");
  await launcher.json("role", "hold", "later");
  const start = await launcher.muster("role", "start", "later", "--timeout", "5s");
  assert.notEqual(start.exitCode, 0);
  assert.match(start.stderr, /on hold[^]*muster role release later/);
});

test("a program is reloaded or restarted only if its configuration passes the test", async () => {
  const [mistake, reloaded] = [sandbox.path("mistake"), sandbox.path("reloaded")];
  const settings = ["ReloadSignal=SIGHUP", `ConfigTestCommand=sh -c '! cat ${mistake}'`];
  await launcher.muster(
    "role",
    "create",
    "shop",
    ...settings,
    "--",
    "sh",
    "-c",
    `trap "touch ${reloaded}" HUP; ${LOOP}`,
  );
  const processId = async () => (await launcher.get<{ processId: number }>("/v1/resources/shop%20program")).processId;
  const first = await processId();
  writeFileSync(mistake, "line 3 is wrong");
  for (const verb of ["reload", "restart"])
    assert.match((await launcher.muster("role", verb, "shop")).stderr, /fails its test on .*line 3 is wrong/);
  rmSync(mistake);
  await launcher.json("role", "reload", "shop", "--dry-run");
  assert.equal(existsSync(reloaded), false);
  await launcher.json("role", "reload", "shop");
  await until("it has reloaded", () => existsSync(reloaded));
  assert.equal(await processId(), first);
  writeFileSync(mistake, "");
  await launcher.json("role", "restart", "shop", "--force");
  assert.notEqual(await processId(), first);
});
