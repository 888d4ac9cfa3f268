import { CEPH_POOL } from "../../../../src/lab/kernel/ceph.ts";
import { methodText } from "../../../../src/model/backups/chains.ts";
import { sh, until } from "../../../storage/rounds/commands.ts";
import { GuestClient } from "../../../vms/support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "../../../vms/support/guest.ts";
import { BRIDGE } from "../../../vms/support/site.ts";
import { checkLastBackup } from "../../chains.ts";
import type { Endpoint } from "../../client.ts";
import { POOL } from "../../stories/pool-site.ts";
import { Broken } from "../administrator.ts";
import type { Kind, Role, Scene } from "../scene.ts";

/** The rows of virtual machines: a Linux guest on RBD, and one in a pool. */

const addressOf = (role: Role): string => role.address.replace("10.77.", "10.79.");

async function numberIn({ site }: Scene, role: Role, script: string): Promise<number> {
  return Number(await new GuestClient(site.lab.client, addressOf(role)).run(script));
}

/** @param place the options for where its disk is */
async function create({ site, admin }: Scene, role: Role, place: string): Promise<Endpoint> {
  const { kernel, initrd } = await testGuest();
  const image = `${site.shared}/${role.key}.raw`;
  await sh(site.lab.client, `mkfs.ext4 -qF -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${image} 16M`);
  await admin.run(
    `vm create ${role.name} ${place} --image ${image} --bridge ${BRIDGE} --memory ${GUEST_MEMORY}M ` +
      `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${addressOf(role)}/24`)}'`,
  );
  return { protocol: "guest", address: addressOf(role) };
}

export const guest: Kind = {
  name: "guest",
  covers: "vm",
  noun: "vm",
  types: ["Virtual Machine"],
  hasNoAddress: true,
  create: (scene, role) => create(scene, role, `--rbd ${CEPH_POOL}`),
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
  // The first backup may have a reason to be full, such as a resize. The next one has none.
  async checkBackup({ site, admin }, { name }) {
    const [, problem] = await checkLastBackup(site, name);
    if (problem !== null) throw new Broken("lost write", problem);
    await admin.run(`backup run --roles ${name}`);
    const [next, nextProblem] = await checkLastBackup(site, name);
    if (nextProblem !== null) throw new Broken("lost write", nextProblem);
    if (next.whyFull !== undefined) throw new Broken("effect", `the next backup of '${name}' is ${methodText(next)}`);
  },
  sizedEntry: async (_, { name }) => ["vms", name],
  async grow(scene, role, resize = (size) => scene.admin.run(`vm resize ${role.name} --disk disk0 --size ${size}`)) {
    const sizeMib = async (): Promise<number> => (await numberIn(scene, role, "cat /sys/block/vda/size")) / 2_048;
    const wanted = (await sizeMib()) + 4;
    await resize(`${wanted}M`);
    await until("the guest sees the size", async () => (await sizeMib()) === wanted, { limitMs: 20_000 }).catch(() => {
      throw new Broken("effect", `the guest's disk has not grown to ${wanted} MiB`);
    });
  },
};

export const guestInPool: Kind = { ...guest, create: (scene, role) => create(scene, role, `--pool ${POOL}`) };
