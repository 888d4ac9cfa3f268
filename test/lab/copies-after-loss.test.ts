import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { checkSafety } from "../support/safety.ts";
import { LabCluster } from "./support/cluster.ts";
import { UnitCopies, inHost, installUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];
const UNIT = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n";

test("a failover waits for a copy on a third node, also while that node restarts and starts the unit", async () => {
  await withLab({ hosts: 3, hasSystemd: true, logs: LOGS }, async (lab) => {
    for (const host of lab.hosts) {
      installUnit(host);
      writeFileSync(inHost(host, "/etc/systemd/system/shop.service"), UNIT);
    }
    const cluster = await LabCluster.create(lab);
    await cluster.muster("n2", "role", "create", "shop", "--unit", "shop", "--preferred-owners", "n1,n2,n3");
    await cluster.untilOnline("n2", "shop", { on: "n1" });
    const untilAdvised = (command: string): Promise<void> =>
      cluster.until(`the role advises '${command}'`, async () => {
        const { state, ownerNode, reason } = await cluster.group("n2", "shop");
        checkSafety("two owners", () => assert.ok(state !== "Online" || ownerNode === "n1", `online on ${ownerNode}`));
        return reason.command === command;
      });
    const powerOn = async (name: string): Promise<void> => {
      await lab.powerOn(name);
      const { code, stderr } = await lab.host(name).run(["systemctl", "start", "--no-block", "muster"]);
      assert.equal(code, 0, stderr);
    };

    await lab.host("n3").run(["systemctl", "enable", "--now", "shop"]);
    await lab.powerOff("n1");
    const copies = new UnitCopies(lab, "shop");
    try {
      await untilAdvised("muster status --fix");
      await powerOn("n1");
      await cluster.untilUp("n2", 3);
      await lab.powerOff("n3");
      await untilAdvised("muster node declare-off n3");
      await powerOn("n3");
      await untilAdvised("muster status --fix");
      await cluster.untilUp("n2", 3);
      assert.deepEqual(copies.now(), ["n3"]);
      await cluster.muster("n2", "status", "--fix");
      await cluster.untilOnline("n2", "shop", { on: "n2" });
      assert.deepEqual(copies.now(), ["n2"]);
    } finally {
      copies.stop();
      checkSafety("two owners", () => assert.ok(copies.most <= 1));
    }
  });
});
