import { writeFileSync } from "node:fs";
import { CHANGE_PROGRAMS, QEMU_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import { installUnit } from "../../lab/support/units.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { connectBridge, NETWORKS, prepareHypervisor, startCephWithPool } from "../../vms/support/site.ts";
import { FILE_SYSTEM } from "../../volumes/ceph.ts";
import { VOLUME } from "../../volumes/rig.ts";
import { ceph } from "../deployments/ceph.ts";
import { buildImage, preparePodman } from "../deployments/container.ts";
import { pairStandby, whyStandbyLags } from "../deployments/standby.ts";
import { HIDE_LOGIN_SCRIPTS } from "../ledger.ts";
import type { Deployment, Site } from "../site.ts";
import { createPool, GIB } from "../stories/pool-site.ts";
import { Broken } from "./administrator.ts";
import { balanced } from "./kinds/balanced.ts";
import { guest, guestInPool } from "./kinds/guest.ts";
import { agent, cephVolume, compose, container, poolVolume, program, script, service } from "./kinds/programs.ts";
import { fileServer, iscsiTarget, mariadb, postgresql, postgresqlInPool } from "./kinds/servers.ts";
import { replicas, scaleOutFileServer } from "./kinds/servers.ts";
import { SPARE } from "./scene.ts";
import type { Kind, Role, Scene } from "./scene.ts";
import { attachDisks } from "./storage.ts";

/** The labs of the change matrix. The roles of one lab are each other's bystanders. */

export interface ChangeLab extends Deployment {
  readonly kinds: readonly Kind[];
  /** The names of its columns; default: all. */
  readonly columns?: RegExp;
}

const HOSTS = ["n1", "n2", "n3", SPARE];
const COMMON = { title: "", description: "", workloads: [], victims: [], lab: { hosts: HOSTS, hasSystemd: true } };

async function addBackups(site: Site): Promise<void> {
  writeFileSync(`${site.shared}/password`, "open sesame\n");
  await site.muster(`backup target add nas ${site.shared}/backups --password-file ${site.shared}/password`);
  await site.muster("backup job add nightly --all --at none --keep-last 100");
}

async function prepare(host: LabHost, site: Site): Promise<void> {
  installUnit(host, site.build.root);
  // The hosts share the machine's /srv, in which the mount points would stay.
  await sh(host, "mount -t tmpfs -o mode=0755 srv /srv; mount --make-shared /srv");
  await attachDisks(host, site);
}

async function checkStandby({ site }: Scene, role: Role): Promise<void> {
  const problem = await whyStandbyLags(site, [role.name]);
  if (problem !== null) throw new Broken("effect", problem);
}

export const CHANGE_LABS: readonly ChangeLab[] = [
  {
    ...COMMON,
    name: "servers",
    kinds: [replicas, postgresql, fileServer, mariadb],
    needs: CHANGE_PROGRAMS,
    prepare,
    setUp: addBackups,
  },
  {
    ...COMMON,
    name: "programs",
    kinds: [program, service, script, agent, container, compose],
    needs: [...CHANGE_PROGRAMS, "podman", "ocf-tester"],
    async prepare(host, site) {
      await prepare(host, site);
      await preparePodman(host);
      await sh(host, HIDE_LOGIN_SCRIPTS);
    },
    async setUp(site) {
      await buildImage(site);
      for (const host of site.lab.hosts.slice(1)) await sh(host, `podman load -q --input ${site.shared}/image.tar`);
      await addBackups(site);
    },
  },
  {
    ...COMMON,
    name: "standby",
    kinds: [{ ...replicas, checkBackup: checkStandby }],
    columns: /^(rename|rename-parts|address|port|rotate-keys|add-node|remove-node|replace-node|stop-start)$/,
    lab: { hosts: [...HOSTS, "storage"], hasSystemd: true },
    needs: CHANGE_PROGRAMS,
    prepare,
    async setUp(site) {
      await addBackups(site);
      await pairStandby(site);
    },
  },
  {
    ...COMMON,
    name: "nlb",
    kinds: [balanced],
    needs: CHANGE_PROGRAMS,
    async prepare(host, site) {
      await prepare(host, site);
      installUnit(host, site.build.root, "muster-nlb");
    },
    setUp: addBackups,
  },
  {
    ...COMMON,
    name: "ceph",
    kinds: [cephVolume, guest, scaleOutFileServer],
    lab: { hosts: [...HOSTS, "storage"], networks: ceph.lab.networks, hasSystemd: true },
    needs: [...CHANGE_PROGRAMS, ...ceph.needs, "nbdcopy", "genisoimage"],
    async prepare(host, site) {
      if (host.name === "storage") return;
      await prepareHypervisor(host);
      installUnit(host, site.build.root);
    },
    async setUp(site) {
      await startCephWithPool(site.lab, site.lab.host("storage"));
      await site.muster(`volume add --cephfs ${FILE_SYSTEM} --name ${VOLUME}`);
      await addBackups(site);
    },
  },
  {
    ...COMMON,
    name: "pool",
    kinds: [poolVolume, iscsiTarget],
    lab: { hosts: HOSTS, kernel: { storage: "drbd", disks: [6 * GIB], memoryMb: 1_536, needsGate: true } },
    // QEMU is the initiator, and has that driver in the same package as the one for RBD.
    needs: [...CHANGE_PROGRAMS, ...QEMU_PROGRAMS],
    async setUp(site) {
      await createPool(site);
      await site.muster(`volume add ${VOLUME} --size 128M`);
      await addBackups(site);
    },
  },
  {
    ...COMMON,
    name: "tutorial",
    kinds: [postgresqlInPool, guestInPool],
    columns: /^(file-|empty-cluster)/,
    lab: {
      hosts: HOSTS.filter((name) => name !== SPARE),
      networks: NETWORKS,
      kernel: { storage: "drbd", disks: [6 * GIB], memoryMb: 2_048, needsGate: true },
    },
    needs: [...CHANGE_PROGRAMS, ...QEMU_PROGRAMS, "nbdcopy", "genisoimage"],
    async prepare(host) {
      await sh(host, "modprobe tun");
      await connectBridge(host);
    },
    async setUp(site) {
      await createPool(site);
      await addBackups(site);
    },
  },
];
