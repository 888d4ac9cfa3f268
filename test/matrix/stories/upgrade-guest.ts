import assert from "node:assert/strict";
import { musterPackage, previousPackage } from "../../../scripts/cached-packages.ts";
import { CEPH_POOL } from "../../../src/lab/kernel/ceph.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "../../vms/support/guest.ts";
import { BRIDGE, NETWORKS, prepareHypervisor, startCephWithPool } from "../../vms/support/site.ts";
import { FILE_SYSTEM } from "../../volumes/ceph.ts";
import { VOLUME } from "../../volumes/rig.ts";
import { Site } from "../site.ts";
import type { Deployment } from "../site.ts";
import { checkData, INSTALLED, serversOf, upgrade } from "./upgrade-site.ts";

/**
 * Three nodes of the previous release are upgraded by an update run. Their guests write all the time, and migrate
 * between the releases without a reboot. Afterwards each is migrated, saved and restarted by the new release.
 */

const GUESTS = [
  { role: "on-rbd", address: "10.79.0.100", storage: `--rbd ${CEPH_POOL} --volume ${VOLUME}` },
  { role: "on-volume", address: "10.79.0.101", storage: `--volume ${VOLUME}` },
];

const [previous, current] = await Promise.all([previousPackage(), musterPackage()]);

const deployment: Deployment = {
  name: "upgrade",
  title: "",
  description: "",
  lab: {
    hosts: ["n1", "n2", "n3", "storage"],
    networks: NETWORKS,
    hasSystemd: true,
    ownRoot: { packageFile: previous },
  },
  needs: [],
  workloads: GUESTS.map((guest) => ({ ...guest, protocol: "guest", startAllowanceMs: 0 })),
  victims: [],
  prepare: async (host, site) => site.nodes.includes(host.name) && prepareHypervisor(host),
  async setUp(site) {
    await startCephWithPool(site.lab, site.lab.host("storage"));
    await site.muster(`volume add --cephfs ${FILE_SYSTEM} --name ${VOLUME}`);
    const [{ kernel, initrd }, image] = [await testGuest(), `${site.shared}/guest.raw`];
    await sh(site.lab.client, `mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${image} 32M`);
    for (const { role, address, storage } of GUESTS)
      await site.muster(
        `vm create ${role} ${storage} --image ${image} --bridge ${BRIDGE} --memory ${GUEST_MEMORY}M ` +
          `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${address}/24`)}'`,
      );
  },
};

await Site.with(deployment, INSTALLED, async (site) => {
  await checkData(site, Date.now());
  await upgrade(site, current);
  for (const [verbs, boots] of [
    [["role move"], 1],
    [["vm stop --save", "vm start"], 1],
    [["vm stop", "vm start"], 2],
  ] as const) {
    const fromMs = Date.now();
    for (const { role } of GUESTS) for (const verb of verbs) await site.muster(`${verb} ${role}`);
    await checkData(site, fromMs);
    for (const { role } of GUESTS) assert.equal(serversOf(site, role), boots, `the boots of ${role} after ${verbs}`);
  }
});
