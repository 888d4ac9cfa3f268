import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

const DIRECTORY = "/etc/shop";
const SECRET = "correct-horse-battery-staple";

/** Each host has an /etc of its own, as machines have. */
async function shell(lab: Lab, host: string, script: string): Promise<string> {
  const { code, stdout, stderr } = await lab.host(host).run(["sh", "-c", script]);
  assert.equal(code, 0, `${host}$ ${script}\n${stderr}`);
  return stdout.trim();
}

describe("files that follow a resource", () => {
  test("are on its next node, planned or not; local changes stay, secrets are not read", async (context) => {
    await withLab({ hosts: 3, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
      const cluster = await LabCluster.create(lab);
      const read = (host: string, name: string): Promise<string> =>
        shell(lab, host, `cat ${DIRECTORY}/${name} 2>/dev/null || echo none`);
      const write = (host: string, name: string, text: string): Promise<string> =>
        shell(lab, host, `mkdir -p ${DIRECTORY} && printf %s '${text}' > ${DIRECTORY}/${name}`);
      const files = async (): Promise<ResourceView["checkpoints"]> =>
        (await cluster.api("n3").get<ResourceView>("/v1/resources/shop")).checkpoints;
      const savedAfter = async (action: () => Promise<unknown>): Promise<void> => {
        const before = (await files())?.saved?.atWallMs ?? 0;
        await action();
        await cluster.until("the change is saved", async () => ((await files())?.saved?.atWallMs ?? 0) > before);
      };

      await write("n1", "shop.conf", "first");
      await write("n1", "key", SECRET);
      await shell(lab, "n1", `chown 1:2 ${DIRECTORY}/key && chmod 640 ${DIRECTORY}/key`);
      await cluster.muster("n1", "role", "create", "shop");
      const args = ["--role", "shop", "--type", "Generic Application", "--checkpoints", DIRECTORY];
      // It reads its configuration at the start, as programs do, and writes something when it is stopped.
      const program =
        `trap "date +%N > ${DIRECTORY}/stopped; exit" TERM; ` +
        `cat ${DIRECTORY}/shop.conf > /run/seen; while :; do sleep 0.1; done`;
      await cluster.muster("n1", "resource", "create", "shop", ...args, `CommandLine=sh -c '${program}'`);
      await savedAfter(() => cluster.muster("n1", "role", "start", "shop", "--on", "n1"));

      await context.test("a change on the owner is there after a planned move", async () => {
        await write("n1", "shop.conf", "second");
        await cluster.muster("n1", "role", "move", "shop", "--to", "n2");
        assert.equal(await shell(lab, "n2", "cat /run/seen"), "second");
        assert.equal(await shell(lab, "n2", `stat -c %a:%u:%g ${DIRECTORY}/key`), "640:1:2");
        // What it wrote while it stopped came as well.
        assert.equal(await read("n2", "stopped"), await read("n1", "stopped"));
        assert.notEqual(await read("n2", "stopped"), "none");
      });

      await context.test("and after the owner lost its power; a local change is kept beside it", async () => {
        await savedAfter(() => write("n2", "shop.conf", "third"));
        await write("n1", "shop.conf", "by hand");
        await cluster.muster("n1", "resource", "set", "shop", "--possible-owners", "n1,n2");
        await lab.powerOff("n2");
        await cluster.untilOnline("n1", "shop", { on: "n1" });
        assert.equal(await shell(lab, "n1", "cat /run/seen"), "third");
        assert.equal(await shell(lab, "n1", `cat ${DIRECTORY}/shop.conf.muster-*`), "by hand");
        const events = await cluster.api("n3").get<ClusterEvent[]>("/v1/events?level=warning");
        const kept = events.filter(({ code }) => code === EventCatalogue.CheckpointKept.code);
        assert.equal(kept.length, 1);
        assert.match(kept[0]!.text, /On n1, .*shop\.conf\.muster-/);
      });

      await context.test("no node has a secret in its own directory", async () => {
        for (const host of ["n1", "n3"]) {
          assert.notEqual(await shell(lab, host, "ls /var/lib/muster/nodes/*/checkpoints"), "");
          assert.equal(await shell(lab, host, `grep -rlaF ${SECRET} /var/lib/muster || echo none`), "none");
        }
      });

      await context.test("a checkpoint that is too large is reported, and the resource keeps running", async () => {
        await shell(lab, "n1", `head -c 5000000 /dev/urandom > ${DIRECTORY}/large`);
        await cluster.until("it is told", async () => ((await files())?.problem ?? null) !== null);
        assert.match(await cluster.muster("n3", "status"), /files of 'shop' are not saved: They are larger than 4M/);
        assert.match(await cluster.muster("n1", "why", "shop", "--of", "resource"), /not saved/);
        const shown = await cluster.muster("n1", "resource", "show", "shop");
        assert.match(shown, /Files that follow it: \/etc\/shop\.\nVERSION[^]*\nThe newest are not saved: They are/);
        await shell(lab, "n1", `rm ${DIRECTORY}/large`);
        await cluster.until("it is over", async () => !/not saved/.test(await cluster.muster("n3", "status")));
      });
    });
  });
});
