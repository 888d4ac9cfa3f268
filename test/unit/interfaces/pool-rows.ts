import type { Rows } from "./rows.ts";
import { GIB } from "./site.ts";
import type { Site } from "./site.ts";

/** The rows of procedure-rows.ts for pools, and for the procedures that take a size from one. */

const DEVICES = ["n1:/dev/sdd", "n2:/dev/sdd", "n3:/dev/sdd"];
const IMAGE = { source: "https://images.example/a.iso", checksum: "0".repeat(128) };
const withPool = ({ client }: Site) => client.procedure("pool create", { name: "main", devices: DEVICES });
const withDisk = async (site: Site) => {
  await withPool(site);
  await site.client.procedure("disk create", { name: "data", sizeBytes: GIB });
};
const withSnapshot = async (site: Site) => {
  await withDisk(site);
  await site.client.procedure("disk snapshot create", { resource: "data", snapshot: "nightly" });
};
const withUnusedVolume = async (site: Site) => {
  await withPool(site);
  site.pools.lvmOn("n1").volumes.set("00c0ffee_0001", GIB);
  site.pools.follow();
};
const snapshot = {
  line: "data nightly",
  form: ["data", { snapshot: "nightly" }],
  input: { resource: "data", snapshot: "nightly" },
} as const;
const volume = {
  line: "main 00c0ffee_0001",
  form: ["main", { volume: "00c0ffee_0001" }],
  input: { pool: "main", volume: "00c0ffee_0001" },
} as const;
const create = (devices: readonly string[]) =>
  ({
    line: `main ${devices.map((one) => `--device ${one}`).join(" ")}`,
    form: [null, { name: "main", device: devices.join() }],
    input: { name: "main", devices },
  }) as const;
const add = (device: string) =>
  ({
    before: withPool,
    line: `main --device ${device}`,
    form: ["main", { device }],
    input: { pool: "main", devices: [device] },
  }) as const;

export const poolRows: Rows = {
  "pool create": [
    create(DEVICES),
    { ...create(["n1:/dev/sdd", "n2:/dev/used"]), error: /holds ext4 1234. To erase that, add --force/ },
    { ...create(["n1:/dev/sdc", "n2:/dev/sdc"]), error: /has the same id as .* serial numbers.* vgcreate/ },
    { ...create(["n1:/dev/sdd", "n1:/dev/sde"]), error: /at least two nodes/ },
  ],
  "pool add-device": [
    { ...add("n1:/dev/sde"), warning: /loses all copies there/ },
    { ...add("n1:/dev/sdd"), error: /is in pool 'main'/ },
  ],
  "pool remove-device": [
    { before: withPool, line: "main n3", form: ["main", { device: "n3" }], input: { pool: "main", device: "n3" } },
    {
      before: withDisk,
      line: "main n2 --force",
      form: ["main", { device: "n2", force: "yes" }],
      input: { pool: "main", device: "n2", force: true },
      error: /only for a node that is lost/,
    },
  ],
  "pool erase": [
    { before: withUnusedVolume, ...volume, warning: /a disk that the cluster does not have/ },
    { before: withPool, ...volume, error: /no such volume/ },
  ],
  "pool delete": [
    { before: withPool, line: "main", form: ["main", {}], input: { pool: "main" } },
    { before: withDisk, line: "main", form: ["main", {}], input: { pool: "main" }, error: /has the disk 'data'/ },
  ],
  "disk snapshot create": [
    { before: withDisk, ...snapshot },
    { before: withSnapshot, ...snapshot, error: /exists already/ },
    {
      before: withDisk,
      line: "data muster-backup-1",
      form: ["data", { snapshot: "muster-backup-1" }],
      input: { resource: "data", snapshot: "muster-backup-1" },
      error: /backups delete such/,
    },
  ],
  "disk snapshot delete": [
    { before: withSnapshot, ...snapshot },
    { before: withDisk, ...snapshot, error: /does not exist/ },
  ],
  "disk create": [
    {
      before: withPool,
      line: "data --size 1G",
      form: [null, { name: "data", size: "1G" }],
      input: { name: "data", sizeBytes: GIB },
    },
    {
      before: withPool,
      line: "data --size 9G",
      form: [null, { name: "data", size: "9G" }],
      input: { name: "data", sizeBytes: 9 * GIB },
      error: /has space for a disk of 3.5 GiB/,
    },
  ],
  "disk grow": [
    {
      before: withDisk,
      line: "data --size 2G",
      form: ["data", { size: "2G" }],
      input: { resource: "data", sizeBytes: 2 * GIB },
      warning: /when it is next mounted/,
    },
  ],
  "disk replace": [
    {
      before: withDisk,
      line: "data --copy n3 --from n2",
      form: ["data", { copy: "n3", from: "n2" }],
      input: { resource: "data", copy: "n3", from: "n2" },
      warning: /only one complete copy, on n1/,
    },
  ],
  "disk remove": [
    { before: withDisk, line: "data", form: ["data", {}], input: { resource: "data" }, error: /add --erase/ },
    {
      before: withSnapshot,
      line: "data --erase",
      form: ["data", { erase: "yes" }],
      input: { resource: "data", erase: true },
      warning: /erased: its copies of 1G on n1 and n2, and the snapshots nightly/,
    },
  ],
  "volume add": [
    {
      before: withPool,
      line: "--name files --size 1G",
      form: [null, { name: "files", size: "1G" }],
      input: { name: "files", sizeBytes: GIB },
      warning: /If its coordinator is lost/,
    },
  ],
  "role create": [
    {
      before: withPool,
      line: "app --size 1G -- /srv/app",
      form: [null, { name: "app", template: "program", program: "/srv/app", size: "1G" }],
      input: { name: "app", program: ["/srv/app"], sizeBytes: GIB },
    },
  ],
  "image add": [
    {
      before: withPool,
      line: `${IMAGE.source} --checksum ${IMAGE.checksum}`,
      form: [null, IMAGE],
      input: IMAGE,
    },
  ],
  "vm create": [
    {
      before: withPool,
      line: "web --size 1G",
      form: [null, { name: "web", size: "1G" }],
      input: { name: "web", sizeBytes: GIB, start: true },
      warning: /all of them pause/,
    },
  ],
};
