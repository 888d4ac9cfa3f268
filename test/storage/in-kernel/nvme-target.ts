import { randomUUID } from "node:crypto";
import { after } from "node:test";
import { testDriver } from "./every-driver.ts";
import { shHere, until } from "./support.ts";
import type { TestNode } from "./support.ts";

/** The driver nvme on a real target (test/hardware/nvme.ts). CONNECT has the command that connects to it. */

async function connect(name: string): Promise<TestNode> {
  const id = randomUUID();
  const output = await shHere(
    `${process.env["CONNECT"]} --hostid ${id} --hostnqn nqn.2014-08.org.nvmexpress:uuid:${id}`,
  );
  const device = `/dev/${/nvme\d+/.exec(output)![0]}n1`;
  await until(`${device} appears`, async () => (await shHere(`ls ${device} || :`)) !== "");
  return { name, disk: { driver: "nvme", id: device, settings: {} } };
}

// Both nodes are in this kernel, which would otherwise take them for two paths of one host.
await shHere("modprobe -r nvme-tcp nvme-fabrics nvme-core; modprobe nvme-core multipath=0; modprobe -a nvme-tcp xfs");
const a = await connect("a");
const b = await connect("b");
after(() => shHere("nvme disconnect-all; udevadm settle; modprobe -r nvme-tcp nvme-fabrics nvme-core"));

testDriver({
  driver: "nvme",
  a,
  b,
  async reset() {
    await shHere(`
      for node in a b; do ! mountpoint -q /srv/$node || umount /srv/$node; done
      nvme resv-register ${a.disk.id} --nrkey 1 --rrega 0 || nvme resv-register ${a.disk.id} --nrkey 1 --rrega 2 --iekey
      nvme resv-release ${a.disk.id} --crkey 1 --rrela 1`);
  },
});
