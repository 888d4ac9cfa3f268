import { PROCEDURE_NAMES } from "../../../src/model/procedures/index.ts";
import { backupRows } from "./backup-rows.ts";
import { containerRows } from "./container-rows.ts";
import { domainRows } from "./domain-rows.ts";
import { loginRows } from "./login-rows.ts";
import { nodeRows } from "./node-rows.ts";
import { poolRows } from "./pool-rows.ts";
import { replicaRows } from "./replica-rows.ts";
import { file } from "./rows.ts";
import type { Row, Rows } from "./rows.ts";
import { serverRows } from "./server-rows.ts";
import { GIB } from "./site.ts";
import type { Site } from "./site.ts";
import { standbyRows } from "./standby-rows.ts";

/** The requests of procedures.test.ts. Each procedure needs one with good input, and one that is rejected. */

const withVm = ({ client }: Site) => client.procedure("vm create", { name: "web", rbdPool: "p", sizeBytes: GIB });
const withRunningVm = async (site: Site) => {
  await withVm(site);
  await site.client.command({ verb: "group.online", group: "web" });
};
const withSnapshot = async (site: Site) => {
  await withVm(site);
  await site.client.procedure("vm snapshot create", { group: "web", snapshot: "first" });
};
const snapshotRow = (snapshot: string, error?: RegExp) => ({
  before: withSnapshot,
  line: `web ${snapshot}`,
  form: ["web", { snapshot }] as const,
  input: { group: "web", snapshot },
  error,
});

const KEY = "ssh-ed25519 AAAA";
const KEY_FILE = file("key", `# mine\n${KEY}\n`);
const DOMAIN =
  "<domain type='kvm'><name>old</name><memory unit='MiB'>512</memory><vcpu>1</vcpu>" +
  "<os><type arch='x86_64' machine='q35'>hvm</type></os><devices/></domain>";
const WITH_TPM = DOMAIN.replace("<devices/>", "<devices><tpm/></devices>");
const WITH_UEFI = DOMAIN.replace("<os>", "<os firmware='efi'>");

const vmRows: Rows = {
  "vm create": [
    {
      line: `web --path /vms --size 1G --memory 2G --bridge a --bridge b --ssh-key ${KEY_FILE} --no-wait`,
      form: [
        null,
        { name: "web", storage: "path", path: "/vms", size: "1G", memory: "2G", bridge: "a,b", "ssh-key": KEY },
      ],
      input: {
        name: "web",
        path: "/vms",
        sizeBytes: GIB,
        memoryMib: 2_048,
        bridges: ["a", "b"],
        sshKeys: [KEY],
        start: true,
      },
    },
    {
      before: withVm,
      line: "web --rbd other --size 1G --no-start",
      form: [null, { name: "web", rbd: "other", size: "1G", "no-start": "yes" }],
      input: { name: "web", rbdPool: "other", sizeBytes: GIB },
      error: /'web'/,
    },
  ],
  "vm import": [
    {
      line: `${file("old.xml", DOMAIN)} --name new`,
      form: [null, { xml: DOMAIN, name: "new" }],
      input: { xml: DOMAIN, name: "new" },
      warning: /virsh undefine/,
    },
    {
      line: `${file("tpm.xml", WITH_TPM)} --accept-loss keys`,
      form: [null, { xml: WITH_TPM, "accept-loss": "keys" }],
      input: { xml: WITH_TPM, acceptedLosses: ["keys"] },
      warning: /Loss of keys: <devices\/tpm>/,
    },
    {
      line: `${file("tpm.xml", WITH_TPM)} --accept-loss boot`,
      form: [null, { xml: WITH_TPM, "accept-loss": "boot" }],
      input: { xml: WITH_TPM, acceptedLosses: ["boot"] },
      error: /Loss of keys: <devices\/tpm>/,
    },
    {
      line: file("uefi.xml", WITH_UEFI),
      form: [null, { xml: WITH_UEFI }],
      input: { xml: WITH_UEFI },
      error: /add --path/,
    },
    { line: file("bad.xml", "<a/>"), form: [null, { xml: "<a/>" }], input: { xml: "<a/>" }, error: /domain/ },
  ],
  "vm set": [
    {
      before: withVm,
      line: "web --processors 2 --add-disk 2G",
      form: ["web", { processors: "2", "add-disk": "2G" }],
      input: { group: "web", processors: 2, addDiskBytes: 2 * GIB },
    },
    {
      before: withVm,
      line: "web --eject --iso /a.iso",
      form: ["web", { eject: "yes", iso: "/a.iso" }],
      input: { group: "web", eject: true, iso: "/a.iso" },
      error: /leave out --iso/,
    },
  ],
  "vm wake": [
    {
      before: withRunningVm,
      line: "web",
      form: ["web", {}],
      input: { group: "web" },
      compares: ({ calls }) => calls.join(),
    },
    { before: withVm, line: "web", form: ["web", {}], input: { group: "web" }, error: /does not run/ },
  ],
  "vm resize": [
    {
      before: withVm,
      line: "web --size 2G",
      form: ["web", { size: "2G" }],
      input: { group: "web", sizeBytes: 2 * GIB },
      warning: /must still grow/,
    },
    {
      before: withVm,
      line: "web --size 2G --disk disk7",
      form: ["web", { size: "2G", disk: "disk7" }],
      input: { group: "web", sizeBytes: 2 * GIB, disk: "disk7" },
      error: /give one of disk0/,
    },
  ],
  "vm snapshot create": [
    snapshotRow("second"),
    snapshotRow("1st", /beginning with a letter/),
    snapshotRow("muster-backup2", /backups delete such/),
  ],
  "vm snapshot revert": [
    { ...snapshotRow("first"), warning: /is lost.*former size/ },
    snapshotRow("second", /does not exist/),
  ],
  "vm snapshot delete": [snapshotRow("first"), snapshotRow("second", /does not exist/)],
  "vm delete": [
    {
      before: withVm,
      line: "web --delete-files",
      form: ["web", { "delete-files": "yes" }],
      input: { group: "web", deleteFiles: true },
    },
    { line: "web", form: ["web", {}], input: { group: "web" }, error: /'web'/ },
  ],
};

const COPIES = ["n1:/dev/sdb", "n2:/dev/sdb"];
const withDisk = ({ client }: Site) => client.procedure("disk add", { name: "data", disk: "wwn:shared" });
const withCopies = ({ client }: Site) => client.procedure("disk create", { name: "data", copies: COPIES });
const withMountedDisk = async (site: Site) => {
  await withDisk(site);
  await site.client.run("role create", { name: "app" });
  await site.client.run("resource move", { resource: "data", group: "app" });
  await site.client.run("resource set", { resource: "data", privateProperties: { MountPoint: "/srv/data" } });
  await site.client.run("resource start", { resource: "data" });
};

const withFormattedDisk = async (site: Site) => {
  await withMountedDisk(site);
  await site.client.run("disk cancel", { resource: "data" });
};

const withOfflineDisk = async (site: Site) => {
  await withDisk(site);
  await site.client.run("resource stop", { resource: "data" });
};

const diskRows: Rows = {
  "disk add": [
    {
      line: "data /dev/sdc --file-system xfs",
      form: [null, { name: "data", disk: "/dev/sdc", "file-system": "xfs" }],
      input: { name: "data", disk: "/dev/sdc", fileSystem: "xfs" },
      warning: /^n3 does not see this disk/,
    },
    {
      line: "data /dev/sdx",
      form: [null, { name: "data", disk: "/dev/sdx" }],
      input: { name: "data", disk: "/dev/sdx" },
      error: /no node has a disk/,
    },
  ],
  "disk create": [
    {
      line: "data --rbd pool --size 1G --ceph-user admin",
      form: [null, { name: "data", storage: "rbd", rbd: "pool", size: "1G", "ceph-user": "admin" }],
      input: { name: "data", rbd: "pool", sizeBytes: GIB, cephUser: "admin" },
    },
    {
      line: "data --copy n1:/dev/sdc --copy n2:/dev/sdc",
      form: [null, { name: "data", copy: "n1:/dev/sdc,n2:/dev/sdc" }],
      input: { name: "data", copies: ["n1:/dev/sdc", "n2:/dev/sdc"] },
      error: /share the disk/,
    },
  ],
  "disk adopt": [
    {
      line: "data --drbd r0",
      form: [null, { name: "data", drbd: "r0" }],
      input: { name: "data", drbd: "r0" },
      warning: /until old has joined/,
    },
    {
      line: "data --drbd r1",
      form: [null, { name: "data", drbd: "r1" }],
      input: { name: "data", drbd: "r1" },
      error: /no node that is up has a copy/,
    },
  ],
  "disk detach": [
    {
      before: ({ client }) => client.procedure("disk adopt", { name: "data", drbd: "r0" }),
      line: "data",
      form: ["data", {}],
      input: { resource: "data" },
      warning: /not encrypted/,
    },
    { before: withDisk, line: "data", form: ["data", {}], input: { resource: "data" }, error: /is not replicated/ },
  ],
  "disk grow": [
    { before: withMountedDisk, line: "data", form: ["data", {}], input: { resource: "data" } },
    {
      before: withMountedDisk,
      line: "data --size 2G",
      form: ["data", { size: "2G" }],
      input: { resource: "data", sizeBytes: 2 * GIB },
      error: /only a disk of a pool or a Ceph image/,
    },
  ],
  "disk replace": [
    {
      before: withCopies,
      line: "data --copy n3:/dev/sdb --from n2",
      form: ["data", { copy: "n3:/dev/sdb", from: "n2" }],
      input: { resource: "data", copy: "n3:/dev/sdb", from: "n2" },
    },
    {
      before: withCopies,
      line: "data --copy n3:/dev/sdb",
      form: ["data", { copy: "n3:/dev/sdb" }],
      input: { resource: "data", copy: "n3:/dev/sdb" },
      error: /name the copy that is given up/,
    },
  ],
  "disk repair": [
    {
      before: withFormattedDisk,
      line: "data",
      form: ["data", {}],
      input: { resource: "data" },
      warning: /lost\+found/,
    },
    {
      before: withMountedDisk,
      line: "data --force",
      form: ["data", { force: "yes" }],
      input: { resource: "data", force: true },
      error: /only for XFS/,
    },
  ],
  "disk fence-test": [
    { before: withOfflineDisk, line: "data", form: ["data", {}], input: { resource: "data" } },
    {
      before: withMountedDisk,
      line: "data",
      form: ["data", {}],
      input: { resource: "data" },
      error: /must be offline/,
    },
  ],
  "disk remove": [
    { before: withDisk, line: "data", form: ["data", {}], input: { resource: "data" } },
    { before: withMountedDisk, line: "data", form: ["data", {}], input: { resource: "data" }, error: /'data'/ },
  ],
};

const withVolume = async (site: Site) => {
  await withDisk(site);
  await site.client.procedure("volume add", { disk: "data" });
  // Its first coordinator depends on its id.
  await site.client.run("role move", { group: "data volume", node: "n1" });
};
const withSuspendedVolume = async (site: Site) => {
  await withVolume(site);
  await site.client.procedure("volume maintenance", { volume: "data" });
};
const withUsedVolume = async (site: Site) => {
  await withVolume(site);
  await site.client.procedure("vm create", { name: "web", volume: "data", sizeBytes: GIB });
};
const volumeRow = (before: Row["before"], volume: string, error?: RegExp) => ({
  before,
  line: volume,
  form: [volume, {}] as const,
  input: { volume },
  error,
});

const volumeRows: Rows = {
  "volume add": [
    {
      before: withDisk,
      line: "DATA --name one",
      form: [null, { disk: "data", name: "one" }],
      input: { disk: "data", name: "one" },
    },
    { line: "--name one", form: [null, { name: "one" }], input: { name: "one" }, error: /give either/ },
  ],
  "volume move": [
    { before: withVolume, line: "data --to n3", form: ["data", { to: "n3" }], input: { volume: "data", node: "n3" } },
    volumeRow(withVolume, "DATA", /'DATA'/),
  ],
  "volume maintenance": [volumeRow(withVolume, "data"), volumeRow(withVolume, "logs", /'logs'/)],
  "volume resume": [volumeRow(withSuspendedVolume, "data"), volumeRow(withVolume, "logs", /'logs'/)],
  "volume grow": [
    volumeRow(withVolume, "data"),
    volumeRow(({ client }) => client.procedure("volume add", { cephfs: "tank" }), "tank", /grows with Ceph/),
  ],
  "volume remove": [
    { ...volumeRow(withVolume, "data"), warning: /No file is deleted/ },
    volumeRow(withUsedVolume, "data", /'web'/),
  ],
};

const reloadRow = (settings: readonly string[], error?: RegExp) => ({
  before: ({ client }: Site) => client.procedure("role create", { name: "shop", program: ["/srv/shop"], settings }),
  line: "shop",
  form: ["shop", {}] as const,
  input: { group: "shop" },
  error,
});

const roleRows: Rows = {
  "role reload": [
    reloadRow(["ReloadSignal=SIGHUP"]),
    reloadRow([], /cannot reload/),
    reloadRow(["ReloadSignal=SIGHUP", "ConfigTestCommand=/srv/test"], /fails its test on n\d.*line 3/),
  ],
  "role create": [
    {
      line: "shop Priority=high StopTimeout=45s --port 80 --preferred-owners n2 --no-wait -- /srv/shop 'a b'",
      form: [
        null,
        {
          name: "shop",
          template: "program",
          program: "/srv/shop 'a b'",
          port: "80",
          "preferred-owners": "n2",
          "Priority=": "high",
          "StopTimeout=": "45s",
        },
      ],
      input: {
        name: "shop",
        program: ["/srv/shop", "a b"],
        port: 80,
        preferredOwners: ["n2"],
        settings: ["Priority=high", "StopTimeout=45s"],
      },
    },
    {
      before: withDisk,
      line: "files --template file-server --disk data --address 192.0.2.61 --force --no-wait",
      form: [null, { name: "files", template: "file-server", disk: "data", address: "192.0.2.61", force: "yes" }],
      input: { name: "files", template: "file-server", disks: ["data"], address: "192.0.2.61", force: true },
    },
    {
      before: withMountedDisk,
      line: "web --unit nginx --fix --disk data",
      form: [null, { name: "web", unit: "nginx", fix: "yes", disk: "data" }],
      input: { name: "web", unit: "nginx", fix: true, disks: ["data"] },
      error: /'data' belongs to role 'app'/,
    },
  ],
};

const [SOURCE, CHECKSUM] = ["https://images.example/a.iso", "0".repeat(64)];
const withImage = async (site: Site) => {
  await withVolume(site);
  await site.client.procedure("image add", { source: SOURCE, checksum: CHECKSUM });
};
const addingRow = (before: Row["before"], checksum: string, error?: RegExp) => ({
  before,
  line: `${SOURCE} --checksum ${checksum}`,
  form: [null, { source: SOURCE, checksum }] as const,
  input: { source: SOURCE, checksum },
  error,
});
const removalRow = { line: "a.iso", form: ["a.iso", {}], input: { image: "a.iso" } } as const;
const cloneRow = (name: string) => ({
  before: withVm,
  line: `web ${name}`,
  form: ["web", { name }] as const,
  input: { group: "web", name },
});

const imageRows: Rows = {
  "image add": [
    addingRow(withVolume, CHECKSUM),
    addingRow(withVolume, "abc", /SHA-256/),
    addingRow(withImage, CHECKSUM, /has 'a.iso' already/),
    addingRow(undefined, CHECKSUM, /kept on a shared volume/),
  ],
  "image remove": [
    { ...removalRow, before: withImage },
    {
      ...removalRow,
      async before(site) {
        await withImage(site);
        await site.client.procedure("vm create", { name: "web", volume: "data", sizeBytes: GIB, iso: "a.iso" });
      },
      error: /'web' has 'a.iso' as iso/,
    },
  ],
  "vm move-disk": [
    {
      before: withVm,
      line: "web --rbd q",
      form: ["web", { storage: "rbd", rbd: "q" }],
      input: { group: "web", rbdPool: "q" },
    },
    { before: withVm, line: "web", form: ["web", {}], input: { group: "web" }, error: /give one of --pool/ },
  ],
  "vm rename": [cloneRow("shop"), { ...cloneRow("_shop"), error: /beginning with a letter/ }],
  "vm clone": [
    { ...cloneRow("copy"), warning: /keeps the host name/ },
    { ...cloneRow("web"), error: /'web'/ },
  ],
};

const addressRow = (address: string, error?: RegExp) => ({
  line: address,
  form: [null, { address }] as const,
  input: { address },
  error,
});

const otherRows: Rows = {
  "cluster set-address": [addressRow("192.0.2.50"), addressRow("none", /address/)],
  ...nodeRows,
  ...imageRows,
  ...roleRows,
  ...replicaRows,
  ...vmRows,
  ...diskRows,
  ...serverRows,
  ...volumeRows,
  ...domainRows,
  ...loginRows,
  ...backupRows,
  ...standbyRows,
};

export const rows: Rows = Object.fromEntries(
  PROCEDURE_NAMES.map((name) => [
    name,
    [otherRows, poolRows, containerRows].flatMap((some): readonly Row[] => some[name] ?? []),
  ]),
);
