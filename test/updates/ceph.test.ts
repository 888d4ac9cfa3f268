import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { clientScript, serverScript } from "../../src/lab/kernel/ceph.ts";
import type { UpdateTaskResult } from "../../src/model/updates/tasks.ts";
import { until } from "../support/until.ts";
import { TestHost } from "./support/host.ts";

/** The lab's Ceph, with a manager, inside the machine that is updated. */

const host = new TestHost();
const PLAN = { id: "updating", address: "10.99.0.1" };
const MODULE = join(import.meta.dirname, "../../src/drivers/updates/ceph.ts");

before(async () => {
  await host.create();
  await host.sh(`ip address add ${PLAN.address}/32 dev lo
${clientScript(PLAN)}${serverScript(PLAN)}
ceph auth caps client.admin mon 'allow *' osd 'allow *' mgr 'allow *'
ceph auth get-or-create mgr.x mon 'allow *' osd 'allow *' >> /run/ceph/keyring
daemon ceph-mgr --id x --mgr-data /run/ceph --mgr-module-path /run/ceph/mon`);
});
after(() => host.remove());

/** Calls a function of the module inside the machine, as the service does. */
async function call(name: string, ...args: readonly unknown[]): Promise<string | null> {
  host.write(
    "/tmp/call.mjs",
    `import { ${name} as f } from "${MODULE}"; console.log(JSON.stringify(await f(...${JSON.stringify(args)})));`,
  );
  return JSON.parse(await host.sh(`${process.execPath} /tmp/call.mjs`)) as string | null;
}

function wait(goal: "mayStop" | "up", daemons: readonly string[], limitMs = 300_000): Promise<UpdateTaskResult> {
  return host.run(host.task({ kind: "ceph", until: goal, daemons }, { limitMs }));
}

const flagged = async (): Promise<string> =>
  [...(await host.sh("ceph osd dump")).matchAll(/^(osd\.\d|flags) .*noout/gm)].map(([, name]) => name).join(" ");

test("a scan finds the daemons, and warns that the only monitor cannot stop", async () => {
  const { cephDaemons, warnings } = await host.run(host.task({ kind: "scan", plugins: [], checksCeph: true }));
  assert.deepEqual(cephDaemons, ["mon.a", "osd.0", "osd.1", "osd.2"]);
  assert.match(warnings.join("\n"), /ceph mon ok-to-stop a.*not enough monitors.*WaitForCeph=0/);
  assert.match((await wait("mayStop", ["mon.a"], 1_000)).error!, /not ready in time.*not enough monitors/);
});

test("a task waits while an OSD has the only copy of some data, and reports why", async () => {
  const waiting = wait("mayStop", ["osd.0", "osd.1"]);
  const activity = async (): Promise<string> => (await host.ask<string | null>({ call: "activity" })) ?? "";
  await until("it waits", async () => /waits for Ceph: .*unsafe to stop/.test(await activity()), { limitMs: 90_000 });
  assert.match((await call("prepareReboot", ["osd.0"], ["osd.0"]))!, /unsafe to stop/);
  assert.equal(await flagged(), "");
  await host.sh("ceph osd add-noout osd.1; ceph osd pool set rbd size 3; ceph osd pool set rbd min_size 1");
  const { error, withoutNoout } = await waiting;
  assert.deepEqual([error, withoutNoout], [null, ["osd.0"]]);
});

test("noout is set and cleared for single OSDs, and the flags of an administrator stay", async () => {
  await host.sh("ceph osd set noout");
  assert.equal(await call("prepareReboot", ["osd.0", "osd.1"], ["osd.0"]), null);
  assert.equal(await flagged(), "flags osd.0 osd.1");
  await host.sh("ceph osd set noup; ceph osd down 0");
  assert.match((await wait("up", ["osd.0"], 1_000)).error!, /osd.0 as down/);
  await host.sh("ceph osd unset noup");
  assert.equal((await wait("up", ["osd.0"])).error, null);
  assert.equal(await call("clearNoout", ["osd.0", "osd.77"]), null);
  assert.equal(await flagged(), "flags osd.1");
});
