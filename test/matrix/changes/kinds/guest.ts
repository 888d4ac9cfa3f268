import { CEPH_POOL } from "../../../../src/lab/kernel/ceph.ts";
import { sh, until } from "../../../storage/rounds/commands.ts";
import { GuestClient } from "../../../vms/support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "../../../vms/support/guest.ts";
import { BRIDGE } from "../../../vms/support/site.ts";
import { Broken } from "../administrator.ts";
import type { Kind, Role, Scene } from "../scene.ts";

/** The row of virtual machines: a Linux guest on RBD. */

const addressOf = (role: Role): string => role.address.replace("10.77.", "10.79.");

async function numberIn({ site }: Scene, role: Role, script: string): Promise<number> {
  return Number(await new GuestClient(site.lab.client, addressOf(role)).run(script));
}

export const guest: Kind = {
  name: "guest",
  covers: "vm",
  noun: "vm",
  types: ["Virtual Machine"],
  hasNoAddress: true,
  async create({ site, admin }, role) {
    const { kernel, initrd } = await testGuest();
    const image = `${site.shared}/${role.key}.raw`;
    await sh(site.lab.client, `mkfs.ext4 -qF -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${image} 16M`);
    await admin.run(
      `vm create ${role.name} --rbd ${CEPH_POOL} --image ${image} --bridge ${BRIDGE} --memory ${GUEST_MEMORY}M ` +
        `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${addressOf(role)}/24`)}'`,
    );
    return { protocol: "guest", address: addressOf(role) };
  },
  async remove({ admin }, { name }) {
    await admin.run(`vm stop ${name}`);
    const preview = await admin.run(`vm delete ${name} --delete-files --dry-run`);
    await admin.run(`vm delete ${name} --delete-files`);
    return /delete.*disk0/i.test(preview);
  },
  async addEntry(scene, role) {
    const devices = (): Promise<number> => numberIn(scene, role, "ls /sys/bus/virtio/devices | wc -l");
    const before = await devices();
    await scene.admin.run(`vm set ${role.name} --add-network ${BRIDGE}`);
    return async () => (await devices()) > before;
  },
  async grow(scene, role) {
    const sizeMib = async (): Promise<number> => (await numberIn(scene, role, "cat /sys/block/vda/size")) / 2_048;
    const wanted = (await sizeMib()) + 4;
    await scene.admin.run(`vm resize ${role.name} --disk disk0 --size ${wanted}M`);
    await until("the guest sees the size", async () => (await sizeMib()) === wanted, { limitMs: 20_000 }).catch(() => {
      throw new Broken("effect", `the guest's disk has not grown to ${wanted} MiB`);
    });
  },
};
