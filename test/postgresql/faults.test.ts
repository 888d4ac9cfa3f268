import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, ROLE, Site } from "./support/site.ts";

/** Faults that leave a node up: each causes a failover only if that helps. */

/** Gives a member a file system of its own, which can be filled and frozen. */
async function giveDisk(site: Site, node: string): Promise<void> {
  const image = "/run/disk.img";
  await site.sh(
    node,
    `truncate -s 700M ${image}; mkfs.ext4 -q -m 0 ${image}; mkdir -p ${DIRECTORY}; mount -o loop ${image} ${DIRECTORY}`,
  );
  site.cleanups.push(() => site.lab.host(node).run(["fsfreeze", "--unfreeze", DIRECTORY]));
}

/** Leaves less than a member calls full, and enough for the client. */
const fill = (site: Site, node: string): Promise<string> =>
  site.sh(node, `fallocate -l $(($(df -B1 --output=avail ${DIRECTORY} | tail -1) - 50000000)) ${DIRECTORY}/filler`);
const free = (site: Site, node: string): Promise<string> => site.sh(node, `rm ${DIRECTORY}/filler`);

test("a hung server or disk causes a failover, and a full disk only if the replica has space", async (t) => {
  await Site.with({ nodes: 2 }, async (site) => {
    for (const node of site.nodes) await giveDisk(site, node);
    await site.createRole("HangTimeout=4s");
    await site.untilComplete();
    await site.step(t, "a postmaster that hangs while its sessions work", async () => {
      await site.lab.kill("n1", /bin\/postgres -D/, "SIGSTOP");
      assert.equal(await site.primary({ notOn: "n1" }), "n2");
      await site.untilComplete();
    });
    await site.step(t, "a disk that hangs", async () => {
      await site.sh("n2", `fsfreeze --freeze ${DIRECTORY}`);
      assert.equal(await site.primary({ notOn: "n2" }), "n1");
      await site.untilWriting();
      await site.untilCondition(/disk does not answer|stop makes no progress/);
      await site.sh("n2", `fsfreeze --unfreeze ${DIRECTORY}`);
      await site.untilComplete();
    });
    await site.step(t, "two full disks", async () => {
      const timeline = await site.timeline();
      await fill(site, "n2");
      await site.untilCondition(/is full/);
      await fill(site, "n1");
      const full = async (): Promise<number> =>
        (await site.role()).conditions!.filter(({ kind }) => kind === "diskFull").length;
      await until("both are full", async () => (await full()) === 2);
      await site.untilWriting();
      assert.equal(await site.timeline(), timeline);
    });
    await site.step(t, "space on the replica", async () => {
      await free(site, "n2");
      assert.equal(await site.primary({ notOn: "n1" }), "n2");
      await free(site, "n1");
      await site.untilComplete();
    });
    await site.step(t, "a hung disk of the only complete copy", async () => {
      await site.muster("node drain n1");
      await site.untilComplete(0);
      const timeline = await site.timeline();
      await site.sh("n2", `fsfreeze --freeze ${DIRECTORY}`);
      await site.untilCondition(/disk does not answer/);
      await site.sh("n2", `fsfreeze --unfreeze ${DIRECTORY}`);
      await site.untilWriting();
      assert.equal(await site.timeline(), timeline);
      await site.muster("node resume n1");
      await site.untilComplete();
    });
    await site.step(t, "MinimumCopies=2", async () => {
      await site.set("MinimumCopies=2");
      assert.match(await site.refused("node drain n1"), /n1/);
      await site.muster("node resume n1");
      await site.lab.kill("n1", /postgres: walreceiver/, "SIGSTOP");
      await sleep(500);
      const count = site.writes.length;
      // Twice ReplicaTimeout, after which the replica would otherwise be dropped.
      await sleep(4_000);
      assert.equal(site.writes.length, count);
      assert.equal((await site.ask(ADDRESS, "select 1")).stdout.trim(), "1");
      await site.lab.kill("n1", /postgres: walreceiver/, "SIGCONT");
      await site.untilWriting();
      await site.lab.powerOff("n2");
      await until("it waits for a second copy", async () =>
        /MinimumCopies|replica on n2/.test(await site.muster(`why ${ROLE}`)),
      );
      // Its disk was in memory.
      await site.boot("n2");
      await site.untilComplete();
    });
  });
});

test("a restart of the service promotes no other member", async (t) => {
  await Site.with({ nodes: 3, hasSystemd: true }, async (site) => {
    await site.createRole();
    await site.untilComplete();
    const timeline = await site.timeline();
    const restart = async (node: string): Promise<void> => {
      await site.sh(node, "systemctl restart muster");
      await site.cluster.untilUp("n1", 3);
      await site.untilComplete();
      assert.equal(await site.primary(), "n1");
    };
    await site.step(t, "on a replica's node", () => restart("n2"));
    assert.equal(await site.timeline(), timeline);
    await site.step(t, "on the primary's node", () => restart("n1"));
    assert.equal(await site.timeline(), timeline + 1);
  });
});
