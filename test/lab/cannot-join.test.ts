import assert from "node:assert/strict";
import { test } from "node:test";
import { sleepMs } from "../../src/platform/clock.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

test("a node that cannot catch up is not up, reports why, causes no views, and joins when the port opens", async () => {
  await withLab({ hosts: 3, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    const n3 = async () => (await cluster.nodes("n1")).find(({ name }) => name === "n3")!;
    const epoch = async (): Promise<unknown> => (await cluster.view("n1"))?.epoch;
    await cluster.muster("n3", "node", "stop");
    await sh(
      lab.host("n3"),
      "nft 'add table inet firewall; add chain inet firewall output { type filter hook output priority 0; }; " +
        "add rule inet firewall output tcp dport 3344 drop'",
    );
    const starting = cluster.try("n3", "node", "start");
    await cluster.until("n3 has said why it cannot join", async () => {
      const { state, reason } = await n3();
      assert.notEqual(state, "Up");
      return /cannot join.*TCP port 3344/.test(reason.text);
    });
    const before = await epoch();
    await sleepMs(15_000);
    assert.equal(await epoch(), before, "no further view is formed");
    assert.match(await cluster.muster("n2", "status"), /n3 .*cannot join/);

    await sh(lab.host("n3"), "nft delete table inet firewall");
    await cluster.untilUp("n1", 3);
    await starting;
  });
});
