import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { OperationView } from "../../src/model/operations.ts";
import type { VmSnapshot } from "../../src/model/vms/requests.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { ANSWER_LIMITS_MS } from "../../src/service/peers/rpc.ts";
import { SERVICE_PATTERN } from "../lab/support/exits.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { VmSite } from "./support/site.ts";

/** Image copies and snapshots that are cancelled, or lose their client or their node. */

const POLLING = { everyMs: 200, ignoresErrors: true };

/** The real qemu-img, whose conversions and snapshots wait while a file `hold` exists, and fail while `fail` does. */
function delayQemuImg({ shared }: VmSite): string {
  chmodSync(shared, 0o777);
  copyFileSync("/usr/bin/qemu-img", `${shared}/qemu-img`);
  const script = `#!/bin/sh
case $1 in convert | snapshot)
  [ ! -e ${shared}/fail ] || { echo "it was set to fail" >&2; exit 1; }
  while [ -e ${shared}/hold ]; do touch ${shared}/held; sleep 0.1; done
esac
exec ${shared}/qemu-img "$@"\n`;
  writeFileSync(`${shared}/wrapper`, script, { mode: 0o755 });
  return `mount --bind ${shared}/wrapper /usr/bin/qemu-img`;
}

function helpers({ cluster, lab, shared }: VmSite) {
  const newest = async (): Promise<OperationView> =>
    (await cluster.json<OperationView[]>("n3", "operation", "list")).at(-1)!;
  return {
    newest,
    release: (): void => rmSync(`${shared}/hold`),
    create: (name: string): string[] => [
      "create",
      name,
      "--path",
      shared,
      "--image",
      `${shared}/image`,
      "--memory",
      "32M",
      "--no-start",
    ],
    snapshots: async (): Promise<string[]> =>
      (await cluster.json<VmSnapshot[]>("n3", "vm", "snapshot", "list", "web")).map(({ name }) => name),
    /** Starts `muster vm` on a node, and returns when qemu-img waits. */
    async hold(node: string, ...args: string[]) {
      rmSync(`${shared}/held`, { force: true });
      writeFileSync(`${shared}/hold`, "");
      const host = lab.host(node);
      const child = host.spawn([...host.musterCommand, "vm", ...args], { stdio: "pipe" });
      let printed = "";
      child.stderr!.on("data", (text) => (printed += text));
      const exited = once(child, "close").then(([code]) => ({ code, printed }));
      await until(
        () => `qemu-img waits. ${printed}`,
        () => existsSync(`${shared}/held`),
        POLLING,
      );
      return { exited, id: String((await newest()).id) };
    },
    /** Waits until `status` names the operation, and runs its command as it is printed. */
    async recover(id: string): Promise<void> {
      const pattern = new RegExp(`Operation ${id} .* may be half done.*\\n +Next: (.*)`);
      const named = async () => pattern.exec((await cluster.try("n3", "status")).stdout)?.[1];
      const command = await until("status names the operation", named, POLLING);
      await sh(lab.host("n3"), `muster() { ${lab.host("n3").musterCommand.join(" ")} "$@"; }; ${command}`);
      assert.equal(await named(), undefined);
    },
  };
}

test("operations of virtual machines", { timeout: 900_000 }, (t) =>
  VmSite.with({ hasCeph: false, profile: "slow" }, async (site) => {
    const { cluster, lab, shared } = site;
    const { create, hold, newest, recover, release, snapshots } = helpers(site);
    const mount = delayQemuImg(site);
    for (const host of lab.hosts) await sh(host, mount);
    writeFileSync(`${shared}/image`, Buffer.alloc(8 * 1024 ** 2, "data"));

    await t.test("a cancelled image copy leaves neither files nor a role", async () => {
      const { exited, id } = await hold("n1", ...create("web"));
      await until("it has progress", async () => (await newest()).progress !== null, POLLING);
      await cluster.muster("n2", "operation", "cancel", id);
      const { code, printed } = await exited;
      assert.deepEqual([code, (await newest()).status, existsSync(`${shared}/web`)], [1, "cancelled", false]);
      assert.match(printed, /The operation was cancelled/);
      assert.doesNotMatch(await site.muster("role", "list"), /web/);
      release();
    });
    await t.test("after a power-off during a copy, the command of status makes a repetition possible", async () => {
      const { id } = await hold("n1", ...create("web"));
      await lab.powerOff("n1");
      release();
      await recover(id);
      await site.powerOn("n1");
      await sh(lab.host("n1"), mount);
    });
    await t.test("a copy continues when its client is killed", async () => {
      const { exited, id } = await hold("n1", ...create("web"));
      await lab.kill("n1", " vm create ");
      await exited;
      release();
      await cluster.muster("n2", "operation", "wait", id);
      assert.ok(readFileSync(`${shared}/web/disk0.qcow2`).includes("datadata"));
    });
    await t.test("a snapshot on another node may take longer than its RPC", async () => {
      await cluster.muster("n3", "role", "start", "web", "--on", "n2");
      await cluster.muster("n3", "vm", "stop", "web", "--turn-off");
      const { exited, id } = await hold("n1", "snapshot", "create", "web", "first");
      await sleepMs(ANSWER_LIMITS_MS.job + 1_000);
      release();
      const { code, printed } = await exited;
      assert.deepEqual([code, await snapshots()], [0, ["first"]]);
      assert.match(printed, new RegExp(`Operation ${id} \\(Create the snapshot 'first' of 'web'\\)`));
    });
    await t.test("a cancelled snapshot does not exist afterwards", async () => {
      const { exited, id } = await hold("n1", "snapshot", "create", "web", "second");
      await cluster.muster("n3", "operation", "cancel", id);
      // The node that has the files hears of it with the next RPC.
      await sleepMs(3_000);
      release();
      assert.deepEqual([(await exited).code, (await newest()).status, await snapshots()], [1, "cancelled", ["first"]]);
    });
    await t.test("a deletion that fails leaves no lock", async () => {
      writeFileSync(`${shared}/fail`, "");
      assert.match((await cluster.refused("n1", "vm", "snapshot", "delete", "web", "first")).message, /set to fail/);
      rmSync(`${shared}/fail`);
      await cluster.muster("n1", "vm", "snapshot", "revert", "web", "first");
    });
    await t.test("after a crash during a revert, the guest stays off until the command of status has run", async () => {
      const { id } = await hold("n1", "snapshot", "revert", "web", "first");
      await lab.kill("n1", SERVICE_PATTERN);
      await until("it has failed", async () => (await newest()).status === "failed", POLLING);
      release();
      assert.match((await cluster.refused("n3", "vm", "start", "web")).message, /lock/);
      await cluster.muster("n3", "vm", "stop", "web", "--turn-off");
      await recover(id);
      await cluster.muster("n3", "vm", "start", "web");
    });
  }),
);
