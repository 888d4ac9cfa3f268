import assert from "node:assert/strict";
import { globSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { AuditEntry } from "../../src/model/audit.ts";
import { Launcher } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const sandbox = new Sandbox("127.0.17.10");
after(() => sandbox.dispose());

test("the audit log outlives the disk of the node that was asked", async () => {
  const launcher = await Launcher.start(sandbox, { options: ["--address", "127.0.17.10"], program: ["sleep", "600"] });
  const n2 = launcher.client("n2");
  await n2.send("POST", "/v1/groups", { body: { name: "shop" } });
  await assert.rejects(n2.send("POST", "/v1/groups/shop/move", { body: { node: "n9" } }));
  const expected = [
    ["n2", "muster role create shop", null],
    ["n2", "muster role move shop --to n9", "There is no node named 'n9'."],
  ];
  const auditAt = async (node: string): Promise<unknown[]> =>
    (await launcher.client(node).get<AuditEntry[]>("/v1/audit?role=shop")).map(({ from, what, refusal }) => [
      from,
      what,
      refusal,
    ]);
  await until("the refusal is recorded", async () => (await auditAt("n1")).length === 2);

  const { processId } = (await launcher.node("n2")).information!;
  kill(processId, "SIGKILL");
  for (const file of globSync(join(launcher.directory, "nodes", "n2", "*.sqlite*"))) rmSync(file);
  await until(
    "n2 is back",
    async () => ((await launcher.node("n2")).information?.processId ?? processId) !== processId,
  );
  await launcher.healthy();
  for (const node of ["n1", "n2", "n3"]) assert.deepEqual(await auditAt(node), expected, node);
  assert.match((await launcher.muster("audit", "--role", "shop")).stdout, /root +n2 +muster role create shop\n/);
  assert.equal(await launcher.interrupt(), 0);
  await sandbox.assertNothingLeft();
});
