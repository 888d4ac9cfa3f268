import assert from "node:assert/strict";
import { test } from "node:test";
import { WATCH_MS } from "../../src/drivers/storage/ceph/image-removal.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { sh } from "../support/sh.ts";
import { VmSite } from "./support/site.ts";

test("a guest waits for as long as a client outside the cluster has its image", { timeout: 600_000 }, () =>
  VmSite.with({ hasVolume: false, profile: "slow" }, async (site) => {
    const { cluster, lab, witness } = site;
    const vm = await site.createVm("web", { disk: "rbd", properties: { PendingTimeout: 20_000, RestartAction: 0 } });
    const image = vm.source.replace("rbd:", "");
    // It watches until it reads a line.
    const stranger = lab.client.spawn(["rbd", "watch", image], { stdio: ["pipe", "ignore", "inherit"] });
    try {
      await cluster.until("it watches", async () => /watcher=/.test(await sh(lab.client, `rbd status ${image}`)));
      await site.muster("role", "start", "web", "--no-wait");
      const why = () => sh(lab.host(witness), "muster why web || :");
      await cluster.until("it says why it waits", async () => /outside this cluster/.test(await why()));
      await sleepMs(WATCH_MS + 5_000);
      assert.equal((await cluster.group(witness, "web")).state, "Pending", await why());
      const [command] = /ceph .*osd blocklist add \S+ \d+/.exec(await why()) ?? assert.fail(await why());
      await sh(lab.host(witness), command);
      await cluster.untilOnline(witness, "web");
    } finally {
      stranger.kill("SIGKILL");
    }
  }),
);
