import { FILE_SERVER_PROGRAMS, HOST_PROGRAMS, QEMU_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { CEPH_POOL } from "../../../src/lab/kernel/ceph.ts";
import type { Lab } from "../../../src/lab/lab.ts";
import { CEPH_HEALTH_MS } from "../../../src/model/fault-times.ts";
import type { GroupView, ResourceView } from "../../../src/model/views.ts";
import { withPassword } from "../../files/smb.ts";
import { installUnit, writeUnit } from "../../lab/support/units.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { CopyWatch } from "../../vms/support/copy-watch.ts";
import { GuestClient } from "../../vms/support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "../../vms/support/guest.ts";
import { BRIDGE, NETWORKS, prepareHypervisor, startCephWithPool } from "../../vms/support/site.ts";
import { defineTpmValue, readTpmValue, untilTpmValueStored, writeTpmValue } from "../../vms/support/tpm.ts";
import { FILE_SYSTEM } from "../../volumes/ceph.ts";
import { PATH, VOLUME } from "../../volumes/rig.ts";
import { ledger, ledgerCommand, ledgerOptions, ledgerPattern } from "../ledger.ts";
import type { Deployment, Site, Workload } from "../site.ts";
import { cable, clusterDaemons, daemon, localStorage, monitor, node, program, sharedStorage } from "../victims.ts";
import type { Victim } from "../victims.ts";

const watches = new WeakMap<Lab, CopyWatch>();

const APP = ledger("app", "10.77.0.60", 5_000);
const UNIT = ledger("unit", "10.77.0.62", 5_000);
const FILES: Workload = {
  role: "files",
  protocol: "smb",
  address: "10.77.0.1,10.77.0.2,10.77.0.3",
  startAllowanceMs: 10_000,
  instance: /^\S*smbd /,
};
export const GUEST: Workload = {
  role: "guest",
  protocol: "guest",
  address: "10.79.0.100",
  startAllowanceMs: 25_000,
  bootMs: 20_000,
  runs: (site) => watches.get(site.lab)!.runs,
};
const ON_CEPH = [GUEST.role, APP.role, FILES.role];
const STORAGE_NAMES = new RegExp(`Ceph|rbd:|'${VOLUME}'`);

const CEPH: Victim = { ...sharedStorage("Ceph", ON_CEPH), cause: STORAGE_NAMES };
const START_MDS =
  "setsid --fork ceph-mds --foreground --id storage --keyring /run/mds.storage.keyring < /dev/null > /dev/null 2>&1";

const UPLINK: Victim = {
  ...cable("owner", 2),
  name: "uplink",
  title: "The uplink of the guest's bridge",
  hypothesis: (node) => ({ what: "cableCut", node, network: BRIDGE }),
  cause: new RegExp(BRIDGE),
};

const DIAGNOSIS = `for socket in /run/muster-cephfs/*.asok; do
    for what in mds_sessions mds_requests objecter_requests; do timeout 3 ceph --admin-daemon $socket $what; done
  done
  [ $(hostname) = storage ] || exit 0
  for what in 'health detail' 'tell mds.storage ops' 'tell mds.storage session ls' 'tell osd.* ops'; do
    timeout 5 ceph $what
  done`;

export const ceph: Deployment = {
  name: "ceph",
  title: "Three nodes with systemd and Ceph",
  description:
    "`guest` is a virtual machine on RBD, with a bridge to a network of its own. `app` is a program and `files` a " +
    "Scale-Out File Server, both on a CephFS volume. `unit` is a systemd service that does not use Ceph. " +
    "The clients and Ceph use the first of two cluster networks.",
  lab: { hosts: ["n1", "n2", "n3", "storage"], networks: NETWORKS, hasSystemd: true, stateBytesMax: 256 * 1024 ** 2 },
  needs: [
    ...HOST_PROGRAMS,
    ...QEMU_PROGRAMS,
    ...FILE_SERVER_PROGRAMS,
    "genisoimage",
    ..."curl python3 mkfs.ext4 modprobe systemctl dbus-daemon ceph-mon ceph-osd ceph-mds ceph-fuse ctdbd".split(" "),
  ],
  workloads: [GUEST, APP, UNIT, FILES],
  volumeRole: `${VOLUME} volume`,
  diagnosis: DIAGNOSIS,
  victims: [
    ...(["owner", "coordinator", "standby", "orderer"] as const).map(node),
    cable("owner", 0),
    cable("owner", 1),
    UPLINK,
    {
      ...UPLINK,
      name: "bridge",
      title: "The guest's bridge",
      part: { kind: "bridge", bridge: BRIDGE, uplink: "eth2" },
    },
    ...clusterDaemons("owner"),
    ...clusterDaemons("standby"),
    monitor("owner"),
    {
      ...node("owner"),
      name: "system-disk",
      title: "The owner's system disk",
      part: { kind: "fileSystem", path: "/var/lib/muster" },
    },
    // The lab's Ceph keeps its data in memory.
    { ...CEPH, except: ["power-off", "reboot"] },
    {
      ...CEPH,
      name: "osd",
      // Ceph marks it down after 25 s.
      detectionMs: 30_000 + CEPH_HEALTH_MS,
      title: "One OSD",
      part: { kind: "daemon", pattern: /^\S*ceph-osd --id 1 / },
      except: ["kill"],
    },
    {
      ...CEPH,
      name: "mds",
      title: "The only metadata server",
      part: { kind: "daemon", pattern: /^\S*ceph-mds /, restart: START_MDS },
      touches: [APP.role, FILES.role],
    },
    { ...CEPH, name: "pools", title: "Ceph", part: { kind: "pools" } },
    {
      ...localStorage(VOLUME),
      name: "session",
      title: "The owner's session of CephFS",
      at: "owner",
      part: { kind: "cephClient" },
      touches: [APP.role, FILES.role],
    },
    {
      ...localStorage("Ceph"),
      cause: STORAGE_NAMES,
      name: "path",
      title: "The network between the owner and Ceph",
      at: "owner",
      part: { kind: "link", to: "storage" },
      touches: ON_CEPH,
    },
    { ...daemon("owner", "ceph-fuse", /^\S*ceph-fuse /), ...localStorage(VOLUME), touches: ON_CEPH },
    { ...daemon("owner", "dbus", /^\S*dbus-daemon /), hypothesis: undefined, touches: [] },
    program("program", ledgerPattern(APP), "app program"),
    program("unit", ledgerPattern(UNIT), "unit service"),
    program("ctdbd", /^\S*ctdbd /, "files server"),
    program("qemu", /^\S*qemu-system/, "guest machine"),
    {
      name: "guest",
      title: "The guest",
      at: "owner",
      part: {
        kind: "guest",
        address: GUEST.address,
        execute: async (lab, host, command, args) => watches.get(lab)!.execute(host, command, args),
      },
      touches: [],
      waiting: [GUEST.role],
      cause: /guest (has suspended|is paused)/,
      detectionMs: 15_000,
    },
    program("smbd", FILES.instance!, "files server"),
    {
      ...program("smbd", FILES.instance!, "files server"),
      name: "share",
      title: "The share's directory",
      part: { kind: "directory", path: `${PATH}/docs` },
      cause: /docs/,
    },
  ],

  async prepare(host, site) {
    if (!site.nodes.includes(host.name)) return;
    await prepareHypervisor(host);
    installUnit(host, site.build.root);
    writeUnit(host, "ledger.service", `ExecStart=${ledgerCommand(site, UNIT, site.shared)}`);
  },

  async setUp(site) {
    await startCephWithPool(site.lab, site.lab.host("storage"));
    // Ceph marks an OSD down only on reports from two other hosts, and the lab has all on one.
    await sh(site.lab.host("storage"), "ceph config set mon mon_osd_reporter_subtree_level osd");
    await site.muster(`volume add --cephfs ${FILE_SYSTEM} --name ${VOLUME}`);
    await createWatchedGuest(site, "");
    await site.muster(`role create ${ledgerOptions(APP)} -- ${ledgerCommand(site, APP, PATH)}`);
    await site.muster(`role create ${ledgerOptions(UNIT)} --unit ledger`);
    await site.muster(`role create files --template scale-out-file-server --volume ${VOLUME}`);
    await withPassword(site.cluster, ["share", "user", "add", "alice"]);
    await site.muster("share add docs --write everyone");
  },
};

const tpmOf = (site: Site): GuestClient => new GuestClient(site.lab.client, GUEST.address);
let tpmValue = 0xc0_ff_ee_00;

/** A TPM needs a volume for its state, and the guest of `ceph` shows how one without a volume fares. */
export const tpm: Deployment = {
  ...ceph,
  name: "tpm",
  title: "Three nodes with a guest that has a TPM",
  description:
    "`guest` is a virtual machine on RBD, with the state of its TPM on a CephFS volume. A value is stored in the TPM " +
    "before each fault, and must be there after the repair.",
  workloads: [GUEST],
  victims: [node("owner"), ...clusterDaemons("owner"), program("qemu", /^\S*qemu-system/, "guest machine")],
  async setUp(site) {
    await startCephWithPool(site.lab, site.lab.host("storage"));
    await site.muster(`volume add --cephfs ${FILE_SYSTEM} --name ${VOLUME}`);
    await createWatchedGuest(site, `--volume ${VOLUME} --tpm yes`);
    await tpmOf(site).untilReady();
    await defineTpmValue(tpmOf(site));
  },
  async beforeFault(site) {
    const { ownerNode } = (await site.ask<GroupView>("/groups/guest"))!;
    await writeTpmValue(tpmOf(site), (++tpmValue).toString(16));
    await untilTpmValueStored(site.lab.host(ownerNode!), `${PATH}/guest`, tpmValue.toString(16));
  },
  async afterRepair(site) {
    const [found, wanted] = [await readTpmValue(tpmOf(site)), tpmValue.toString(16)];
    return found === wanted ? null : `the TPM has ${found}, and not ${wanted}`;
  },
};

export async function createGuest(site: Site, options: string): Promise<void> {
  const { kernel, initrd } = await testGuest();
  const image = `${site.shared}/guest.raw`;
  await sh(site.lab.client, `mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${image} 32M`);
  await site.muster(
    `vm create guest --rbd ${CEPH_POOL} --image ${image} --bridge ${BRIDGE} --memory ${GUEST_MEMORY}M ` +
      `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${GUEST.address}/24`)}' ` +
      `--no-start ${options}`,
  );
  await site.muster("resource set 'guest machine' SleepStates=1");
  await site.muster("vm start guest");
}

async function createWatchedGuest(site: Site, options: string): Promise<void> {
  await createGuest(site, options);
  const { privateProperties } = (await site.ask<ResourceView>("/resources/guest%20machine"))!;
  const watch = new CopyWatch(site.lab, String(privateProperties["Uuid"]));
  watches.set(site.lab, watch);
  site.cleanups.push(() => watch.close());
}
