import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { startTarget } from "../backups/support/targets.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

const PLANTED = fileURLToPath(new URL("./support/programs/planted-faults.mjs", import.meta.url));
const NODES = ["n1", "n2", "n3"];

// The bugs are planted in the sources.
delete process.env["MUSTER_BUILT"];

test("bugs in background tasks are reported, and every role keeps its process", async (t) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-tasks-"));
  t.after(() => rmSync(shared, { recursive: true }));
  await withLab({ hosts: 3, visible: [shared], logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const cluster = new LabCluster(lab);
    const withBugs = (host: string, command: string) =>
      sh(lab.host(host), `NODE_OPTIONS='--import ${PLANTED}' muster ${command}`);
    await withBugs("n1", "cluster create lab --profile slow");
    for (const node of NODES.slice(1))
      await withBugs(node, `node join ${(await cluster.json<{ token: string }>("n1", "node", "token")).token}`);
    await cluster.untilUp("n1", 3);
    for (const node of NODES) await cluster.muster("n1", "role", "create", `on-${node}`, "--", "sleep", "9999");
    const programs = (): number[] =>
      lab.hosts.flatMap((host) =>
        host.processTable().flatMap((one) => (one.commandLine === "sleep 9999" ? one.processId : [])),
      );
    const before = programs();
    assert.equal(before.length, 3);
    const untilStatus = async (count: number, text: RegExp): Promise<void> => {
      let lines: string[] = [];
      const isShown = async (): Promise<boolean> => {
        const view = await cluster.view("n1");
        if (view === null) return false;
        lines = view.health.broken.map((one) => one.text).filter((one) => one.includes("background task"));
        return lines.length === count && lines.every((line) => text.test(line));
      };
      await cluster.until(`status has ${count} lines with ${text}`, isShown, () => lines.join("\n"));
      for (const line of lines.slice(0, 1)) t.diagnostic(line);
      assert.deepEqual(programs(), before);
    };

    const { repository, options } = await startTarget("directory", lab, shared);
    await cluster.muster("n1", "backup", "target", "add", "nas", repository, ...options);
    await cluster.muster("n1", "backup", "job", "add", "boom", "--target", "nas", "--all");
    await untilStatus(1, /'schedule of backups' does not work on n\d: planted\. Roles/);
    await cluster.muster("n1", "backup", "job", "remove", "boom");
    await untilStatus(0, /./);

    for (const [fault, text] of Object.entries({ throw: /thrown/, reject: /rejected/, hang: /no progress/ })) {
      for (const host of lab.hosts) await sh(host, `echo ${fault} > /run/fault; mv /run/fault /run/planted-fault`);
      await untilStatus(3, text);
      for (const host of lab.hosts) await sh(host, "rm /run/planted-fault");
      await untilStatus(0, /./);
    }
  });
});
