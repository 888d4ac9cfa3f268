import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../src/core/index.ts";
import { BACKUP_OUTCOMES } from "../../src/model/backups/records.ts";
import type { Field, Fields } from "../../src/model/commands/field.ts";
import { commands } from "../../src/model/commands/index.ts";
import type { Command, Verb } from "../../src/model/commands/index.ts";
import { KEY_PHASES } from "../../src/model/keys.ts";
import { labelOf } from "../../src/model/pools/orders.ts";
import { commonProperties } from "../../src/model/properties.ts";
import * as fc from "../support/fast-check.ts";
import { Driver } from "../unit/core/driver.ts";
import { ordersRole } from "../unit/core/replicated.ts";
import { askAsServices } from "./ticked-queries.ts";

/**
 * Whatever comes as a command: it is carried out, or refused with a reason and nothing is changed. Never does the
 * core fail, never is half of it done. What comes is put together from right verbs, right fields, names that exist,
 * and every kind of nonsense.
 */

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 4_000);
const SEED = Number(process.env["SEED"] ?? 23);

const VERBS = Object.keys(commands) as Verb[];

const NAMES = [
  "web",
  "idle",
  "shop",
  "web#2",
  "web-program",
  "idle-program",
  "node1",
  "node2",
  "NODE3",
  "back",
  "apart",
  "west",
  "east",
  "new",
  "r1.5",
  "1",
  "__proto__",
  "constructor",
  "toString",
];
const name = fc.constantFrom(...NAMES);
const nonsense = fc.oneof(
  { maxDepth: 3 },
  fc.anything({
    maxDepth: 3,
    withBigInt: false,
    withMap: false,
    withSet: false,
    withTypedArray: false,
    withDate: false,
  }),
  fc.jsonValue({ maxDepth: 3 }),
  fc.constantFrom(null, -1, 2 ** 53, Number.NaN, "", " ", "\u0000", "x".repeat(70)),
);
const propertyName = fc.constantFrom(
  ...new Set(Object.values(commonProperties).flatMap((table) => table.map((property) => property.name))),
  "CommandLine",
  "Address",
  "Nothing",
  "__proto__",
);
const bag = fc.dictionary(
  propertyName,
  fc.oneof(fc.integer({ min: -2, max: 5_000 }), name, fc.array(name, { maxLength: 2 }), nonsense),
  { maxKeys: 3 },
);
const interfaces = fc.array(
  fc.record({
    adapter: fc.constantFrom("eth0", "eth1"),
    hardwareAddress: fc.constant("02:00:00:00:00:01"),
    addresses: fc.array(fc.constantFrom("10.0.0.1/24", "10.0.1.1/24", "fd00::1/64", "nonsense"), { maxLength: 2 }),
    defaultGateway: fc.boolean(),
  }),
  { maxLength: 2 },
);
const value = fc.record({
  type: fc.constantFrom("string", "number", "binary", "multiString", "other"),
  value: fc.oneof(name, fc.integer(), nonsense),
});
const operation = fc.record(
  {
    operation: fc.constantFrom("set", "delete", "exists", "notExists", "equal", "notEqual", "greater", "less", "other"),
    key: fc.oneof(name, nonsense),
    value: fc.oneof(value, nonsense),
  },
  { requiredKeys: ["operation", "key"] },
);

const nodeName = fc.constantFrom("node1", "node2", "NODE3", "3", "back");
const groupName = fc.constantFrom("web", "idle", "shop", "WEB", "new");
const resourceName = fc.constantFrom("web-program", "idle-program", "shop-program", "new");
const fresh = fc.oneof(fc.stringMatching(/^[a-z]{1,6}$/), name);

/** One value that the table allows, of one property that may be set. */
function allowed(owner: keyof typeof commonProperties): fc.Arbitrary<unknown> {
  const settable = commonProperties[owner].filter((property) => property.readOnly !== true);
  return fc.constantFrom(...settable).chain((property) => {
    const least = property.minimum ?? 0;
    const one =
      property.type === "number"
        ? fc.integer({ min: least, max: Math.min(property.maximum ?? least, least + 10_000) })
        : property.type === "stringList"
          ? fc.array(fc.constantFrom("a", "b"), { maxLength: 2 })
          : fc.constantFrom("", "west");
    return one.map((given) => ({ [property.name]: given }));
  });
}

const OWNERS: Readonly<Record<string, keyof typeof commonProperties>> = {
  group: "group",
  resource: "resource",
  node: "node",
  cluster: "cluster",
  groupset: "groupSet",
  network: "network",
  update: "update",
};

/** Values of fields that are the same for every command. */
const FIELDS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  name: fresh,
  node: nodeName,
  target: nodeName,
  group: groupName,
  resource: resourceName,
  set: fc.constantFrom("back", "new"),
  rule: fc.constantFrom("apart", "new"),
  domain: fc.constantFrom("west", "new"),
  pool: fc.constantFrom("main", "main", "new"),
  job: fc.constantFrom("nightly", "nightly", "new"),
  task: fc.constantFrom("backup/nightly/", "verification/nas", "cleanup/nas"),
  sizeBytes: fc.constantFrom(2 ** 28, 2 ** 28 + 1, 2 ** 40, 1),
  network: fc.constantFrom("Network 1", "Network 1", "Network 2", "Network 2", "new"),
  privateProperties: fc.oneof(
    { weight: 3, arbitrary: fc.constant({ CommandLine: "true" }) },
    { weight: 1, arbitrary: fc.constant({ Address: "127.0.0.9" }) },
    { weight: 1, arbitrary: bag },
  ),
  preferredOwners: fc.oneof(fc.uniqueArray(nodeName, { maxLength: 3 }), fc.array(name, { maxLength: 3 })),
  possibleOwners: fc.oneof(
    fc.constant(null),
    fc.uniqueArray(nodeName, { maxLength: 3 }),
    fc.array(name, { maxLength: 3 }),
  ),
  groups: fc.oneof(fc.uniqueArray(groupName, { maxLength: 3 }), fc.array(name, { maxLength: 3 })),
  startsAfter: fc.oneof(
    fc.uniqueArray(fc.constantFrom("web", "idle", "back"), { maxLength: 2 }),
    fc.array(name, { maxLength: 3 }),
  ),
  dependency: fc.constantFrom(
    "",
    "",
    "",
    "[web-program]",
    "[idle-program] and ([web-program] or [shop-program])",
    "[",
    "nonsense",
  ),
  failback: fc.constantFrom(true, false, "FailbackGroupsPerPolicy", "DoNotFailbackGroups"),
  faultDomain: fc.oneof(fc.constant(null), name),
  parent: fc.oneof(fc.constant(null), name),
  witness: fc.oneof(
    fc.constant(null),
    fc.record({
      kind: fc.constantFrom("disk", "fileShare", "cloud", "daemon", "moon"),
      properties: fc.oneof(fc.constant({ SharePath: "/w" }), bag),
    }),
  ),
  instances: fc.constantFrom(1, 2, 3, "all", 0, 65),
  user: fc.constantFrom("ada", "new"),
  alert: fc.constantFrom("ops", "new"),
  realm: fc.constantFrom("corp", "new"),
  to: fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom("https://example.com/key", "/usr/bin/true -x") },
    { weight: 1, arbitrary: fc.constantFrom("true", "https://[", "'") },
  ),
  level: fc.constantFrom("error", "information", "loud"),
  event: fc.constantFrom("1.2.3", "0.1.99", "0.9.1", "1.2"),
  access: fc.constantFrom("Read", "Operate", "Full"),
  roles: fc.oneof(fc.constant(null), fc.uniqueArray(groupName, { maxLength: 3 })),
  login: fc.constantFrom(null, "ada", "eve", "a b"),
  certificate: fc.constantFrom(null, "a".repeat(64), "AB:".repeat(31) + "AB", "b"),
  hash: fc.constantFrom("a".repeat(64), "b"),
  untilWallMs: fc.integer({ min: 0 }),
  checkpoints: fc.constantFrom(
    [],
    ["/srv/new"],
    ["/srv/new/a", "/srv/shop"],
    ["/etc/web"],
    ["/etc/idle/conf.d"],
    ["/etc"],
  ),
  generation: fc.integer({ min: 0, max: 9 }),
  saved: fc.record({ digest: fc.constantFrom("a".repeat(64), "b"), files: fc.nat(9), bytes: fc.nat(9) }),
  restored: fc.record({ kept: fc.array(name, { maxLength: 2 }) }),
  step: fc.record({
    kind: fc.constantFrom("identify", "propose", "confirm", "advance", "reseal", "other"),
    node: fc.oneof(fc.nat(4), nonsense),
    machine: fc.constantFrom("a".repeat(64), "b"),
    id: fc.constantFrom("a".repeat(64), "b"),
    number: fc.nat(2),
    generation: fc.nat(2),
    phase: fc.constantFrom(...KEY_PHASES),
    values: fc.oneof(fc.constant([["sealed:a", "sealed:b"]]), nonsense),
  }),
  interfaces,
  addresses: fc.constantFrom(["10.0.0.9"], ["10.0.0.8"], ["10.0.0.1"], ["nonsense"]),
  operations: fc.oneof(
    fc.array(fc.record({ operation: fc.constant("delete"), key: name }), { minLength: 1, maxLength: 2 }),
    fc.array(operation, { maxLength: 4 }),
  ),
  defaultOwners: fc.array(fc.tuple(name, fc.integer({ min: 0, max: 9 })), { maxLength: 2 }),
  quarantines: fc.array(
    fc.record({ node: fc.integer({ min: 0, max: 9 }), untilWallMs: fc.oneof(fc.constant(null), fc.integer()) }),
    { maxLength: 2 },
  ),
};

/** What the field `type` means depends on the object. */
const TYPES: Readonly<Record<string, readonly string[]>> = {
  resource: ["Generic Application", "Generic Application", "Generic Application", "IP Address"],
  affinity: ["SameNode", "DifferentNode", "DifferentFaultDomain"],
  faultdomain: ["Site", "Rack", "Chassis"],
};

/** Mostly what the field is made for, so that commands get far; otherwise anything. */
function fieldValue(verb: string, field: string, declared: Field): fc.Arbitrary<unknown> {
  const [object = ""] = verb.split(".");
  const owner = OWNERS[object];
  const made: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
    ...FIELDS,
    reports: fc.array(
      fc.record({
        who: name,
        from: name,
        what: name,
        role: fc.constant(null),
        refusal: fc.option(name),
        count: fc.nat(),
        refusedIds: fc.array(name),
      }),
    ),
    ...(object.startsWith("backup") && { target: fc.constantFrom("nas", "new"), id: fc.constant("00c0ffee") }),
    ...(verb === "login.revoke" && { login: fc.record({ id: name, who: name, sinceWallMs: fc.nat() }) }),
    properties: fc.oneof(
      { weight: 3, arbitrary: owner === undefined ? bag : allowed(owner) },
      { weight: 1, arbitrary: bag },
    ),
    type:
      object === "type"
        ? fc.record({
            name: fresh,
            description: fc.constant("made up"),
            properties: fc.constant({}),
            privateProperties: fc.oneof(fc.constant([]), nonsense),
          })
        : fc.constantFrom(...(TYPES[object] ?? Object.values(TYPES).flat())),
  };
  return fc.oneof(
    { weight: 12, arbitrary: made[field] ?? (declared.written === "flag" ? fc.boolean() : name) },
    { weight: 1, arbitrary: nonsense },
  );
}

function randomCommand(verb: Verb): fc.Arbitrary<object> {
  const declared: Fields = commands[verb].fields;
  const fields = Object.fromEntries(Object.entries(declared).map(([name, one]) => [name, fieldValue(verb, name, one)]));
  const extra = fc.dictionary(fc.string({ maxLength: 4 }), nonsense, { maxKeys: 1 });
  // What must be there nearly always is, or nothing but its absence would be tried.
  const needed = Object.keys(declared).filter((name) => !declared[name]!.isOptional);
  return fc
    .tuple(
      fc.oneof(
        // Each optional field is another chance of a refusal.
        { weight: 3, arbitrary: fc.record(Object.fromEntries(needed.map((name) => [name, fields[name]!]))) },
        { weight: 6, arbitrary: fc.record(fields, { requiredKeys: needed }) },
        { weight: 1, arbitrary: fc.record(fields, { requiredKeys: [] }) },
      ),
      extra,
    )
    .map(([given, more]) => ({ ...more, ...given, verb }));
}

const PROCEDURE = {
  verb: "procedure.begin",
  activity: { name: "role create", subject: "new" },
  node: "node1",
  incarnation: 1,
  token: "t",
};
const LOCK = { verb: "lock.take", token: "t", procedure: "vm set", node: "node1", incarnation: 1, strength: "running" };
const MIRROR = { verb: "disk.create", name: "mirror", copies: ["node1:a", "node2:b"] };
const OUTSIDE = ["node1:e", "old:/dev/sdb"].map((copy) => ({ copy, address: "192.0.2.1" }));
const ADOPTION = { verb: "disk.adopt", name: "plain", drbd: "r0", copies: OUTSIDE, fileSystem: "ext4", uuid: "1" };
const VOLUME = [
  { verb: "disk.add", name: "shared", id: "shared", driver: "scsi" },
  { verb: "volume.add", disk: "shared" },
];
const FACTOR = { verb: "second-factor.set", user: "al@corp", secret: "s", recoveryHashes: [] };
const FILES = { role: "files", user: "alice", share: "docs", passwordHash: "0123456789abcdef0123456789abcdef" };
const FILE_SERVER = [
  { verb: "group.create", name: FILES.role },
  {
    verb: "resource.create",
    name: "files volume",
    group: FILES.role,
    type: "Volume Access",
    privateProperties: { Volume: "v" },
  },
  {
    verb: "resource.create",
    name: "files server",
    group: FILES.role,
    type: "File Server",
    dependency: "[files volume]",
    privateProperties: { ServerName: "files", StateDirectory: "/srv/.file-server" },
  },
  { verb: "share.user-add", ...FILES },
  { verb: "share.add", ...FILES, write: ["everyone"] },
];
const ISCSI = [
  { verb: "group.create", name: "san" },
  { verb: "resource.create", name: "san server", group: "san", type: "iSCSI Target Server" },
  { verb: "iscsi.target-add", group: "san", target: "db", chapUser: "host", chapSecret: "sealed:x" },
];
const LUN = [...ISCSI, { verb: "iscsi.disk-add", group: "san", disk: "data", target: "db", size: "1G" }];
/** A replicated disk as a restore creates it. */
const RESTORED = [
  { verb: "group.create", name: "restored" },
  {
    verb: "resource.create",
    name: "restored",
    group: "restored",
    type: "Physical Disk",
    privateProperties: {
      DiskId: "drbd:00000002",
      DiskDriver: "drbd",
      DiskSettings: ["port=7900"],
      DiskCopies: ["node1:x", "node2:y"],
      FileSystemUuid: "1",
    },
  },
];
/** A replicated role whose first member has taken its copy. */
const REPLICATED = [
  ...ordersRole(["node1", "node2"], { readAddress: "10.0.0.71", values: { Version: 15 } }),
  {
    verb: "replica.ledger",
    id: "orders",
    node: "node1",
    lineage: 0,
    change: { kind: "take", start: 1, copy: "node1:a", atLeast: 2 },
  },
];
const poolMember = (node: number, device = node) => ({
  id: String(node).padStart(8, "0"),
  node: `node${node}`,
  devices: [labelOf(String(device).padStart(26, "0"))],
});
/** A disk that the pool `main` remembers from before a restore. */
const FORMER = { id: "drbd:000000aa", volume: "000000aa_0001", sizeBytes: 2 ** 28 };
const FORMER_COPIES = [`node1:pool:00000001_${FORMER.volume}`, "node2:pool:00000002_000000aa_0002"];
const FORMER_RESTORED = [
  { verb: "group.create", name: "former" },
  {
    verb: "resource.create",
    name: "former",
    group: "former",
    type: "Physical Disk",
    privateProperties: {
      DiskId: FORMER.id,
      DiskDriver: "drbd",
      DiskSettings: ["port=7901"],
      DiskCopies: FORMER_COPIES,
      FileSystemUuid: "2",
    },
  },
  {
    verb: "disk.ledger",
    id: FORMER.id,
    node: "node1",
    lineage: 0,
    change: { kind: "observed", version: 1, complete: FORMER_COPIES },
  },
];
const poolReport = (node: number) => ({
  verb: "pool.report" as const,
  pool: "main",
  member: poolMember(node).id,
  report: {
    incarnation: 1,
    fault: null,
    problem: null,
    capacityBytes: 2 ** 32,
    usedBytes: 0,
    metadataPercent: 0,
    devices: [],
    volumes: node === 1 ? [{ name: FORMER.volume, sizeBytes: FORMER.sizeBytes, createdAtWallMs: 1 }] : [],
  },
});
const POOLED = { verb: "disk.allocate", name: "pooled", pool: "main", sizeBytes: 2 ** 28, nodes: ["node1", "node2"] };
const CEPH_POOL = { verb: "pool.create", name: "ceph", ceph: { pool: "rbd", settings: {} } };
const NAS = { verb: "backuptarget.create", name: "nas", repository: "sftp:nas:/b", password: "sealed:a" };
const NIGHTLY = [NAS, { verb: "backupjob.create", name: "nightly", target: "nas", roles: null }];
const FAR = { clusterId: "far", name: "far", authority: "a", apiPort: 1, nodes: [], sinceWallMs: 0, link: 0 };
const PEER = { ...FAR, side: "standby", term: 0 };
const PAIRED = [
  NAS,
  { verb: "backupjob.create", name: "standby", target: "nas", roles: null },
  { verb: "standby.open", id: "p", side: "active", secret: "sealed:a", change: { target: "nas", peer: PEER } },
];
const TURNS = [
  { kind: "yield", term: 0, attempt: 1 },
  { kind: "handOver", attempt: 1 },
  { kind: "hear", side: "active", term: 1 },
  { kind: "promote", term: 1 },
];
const BACKUP_DUE = [...NIGHTLY, { verb: "backupjob.run", job: "nightly" }];
const ATTEMPT = { task: "backup/nightly/", id: "00c0ffee" };
const BACKUP_BEGUN = [...BACKUP_DUE, { verb: "backup.begin", ...ATTEMPT, node: "node1", incarnation: 1 }];
const RESTORED_ROLE = { verb: "group.create", name: "restored role" };
const TESTED_ROLE = [
  NAS,
  RESTORED_ROLE,
  {
    verb: "resource.create",
    name: "tested database",
    group: RESTORED_ROLE.name,
    type: "Generic Application",
    privateProperties: { CommandLine: "/bin/postgres", DatabaseServer: "postgresql", DataDirectory: "/srv/tested" },
  },
];
const RESTORE = { id: "00c0ffee", group: RESTORED_ROLE.name, node: "node1", operation: 1 };
const EXCHANGE = { replacements: [{ kind: "file", part: 0, path: "/srv/file" }], hardware: [] };
const STAGING = [RESTORED_ROLE, { verb: "formerdata.create", ...RESTORE, exchange: EXCHANGE }];
const DISCARDING = [...STAGING, { verb: "formerdata.set", id: RESTORE.id, phase: "discarding", isSpaceShort: true }];
const BACKUP = { consistency: "crash", sizeBytes: 1, addedBytes: 1, note: "" };

/** Valid commands for the verbs that need a certain state, or several fields that fit each other. */
const LIKELY: Partial<Record<Verb, fc.Arbitrary<readonly object[]>>> = {
  "cluster.release": fc.constant([{ verb: "cluster.hold" }, { verb: "cluster.release" }]),
  "domain.record": fc.constant([
    {
      verb: "domain.record",
      replaces: "",
      record: { domain: "lab.test", workgroup: "LAB", account: "CLUS", password: "sealed:a", changedAtWallMs: 1 },
    },
  ]),
  "node.replace": fc.constant([
    { verb: "node.replace", node: "node3" },
    { verb: "node.add", name: "node3", addresses: ["10.0.0.9"], machine: "9".repeat(64) },
  ]),
  "network.unlink": fc.constantFrom("Network 1", "Network 2").map((network) => [
    { verb: "network.link", network: "Network 2" },
    { verb: "network.unlink", network },
  ]),
  "resource.create": fc
    .record({ name: fresh, group: groupName })
    .map((given) => [
      { verb: "resource.create", type: "Generic Application", privateProperties: { CommandLine: "true" }, ...given },
    ]),
  "resource.rollback": fc.record({ version: fc.integer({ min: 1, max: 2 }) }, { requiredKeys: [] }).map((given) => [
    { verb: "resource.set", resource: "idle-program", checkpoints: ["/srv/idle"] },
    ...["a", "b"].map((letter) => ({
      verb: "checkpoint.record",
      resource: "idle-program",
      node: 1,
      generation: 9,
      saved: { digest: letter.repeat(64), files: 1, bytes: 1 },
    })),
    { verb: "resource.rollback", resource: "idle-program", ...given },
  ]),
  "disk.add": fc.record({ name: fresh, id: fresh }).map((given) => [{ verb: "disk.add", driver: "plain", ...given }]),
  "disk.await": fresh.map((node) => [{ verb: "disk.await", nodes: [node] }]),
  "disk.consent": fc.constant([
    { verb: "disk.add", name: "data", id: "data", driver: "plain" },
    { verb: "disk.consent", resource: "data", format: true },
  ]),
  ...Object.fromEntries(
    [
      [{ verb: "disk.create", name: "more", copies: ["node2:c", "node3:d"] }],
      [ADOPTION],
      [ADOPTION, { verb: "disk.claim", resource: "plain", outside: "node1:e", copy: "node1:e" }],
      [{ verb: "disk.release", resource: "mirror" }],
      [{ verb: "disk.replace", resource: "mirror", node: "node2", copy: "node3:c" }],
      [
        { verb: "resource.set", resource: "mirror", privateProperties: { DiskId: "drbd:00000001" } },
        { verb: "disk.ledger", id: "drbd:00000001", node: "node1", lineage: 0, change: { kind: "lineage" } },
      ],
      [{ verb: "operation.begin", kind: "disk.sync", resource: "mirror", node: "node2" }],
      [{ verb: "operation.finish", id: 1, status: "failed", result: "No." }],
      [PROCEDURE],
      [
        { ...LOCK, subjects: [{ kind: "role", name: "new" }] },
        { verb: "lock.release", token: "t" },
      ],
      [
        PROCEDURE,
        { verb: "operation.finish", id: 1, status: "failed", result: "No.", isInterrupted: true },
        { verb: "operation.dismiss", operation: "1" },
      ],
      [
        { verb: "operation.begin", kind: "disk.verify", resource: "mirror", node: "node1" },
        { verb: "operation.cancel", operation: "1" },
      ],
    ].map((steps) => [steps.at(-1)!.verb, fc.constant([MIRROR, ...steps])]),
  ),
  ...Object.fromEntries(
    [
      { verb: "update.stop" },
      { verb: "update.record", run: 1, tolerated: [], warn: true },
      { verb: "update.cleared", run: 1, node: 1 },
      { verb: "update.advance", run: 1, node: 1, step: 0, phase: "Draining" },
      { verb: "update.report", run: 1, node: 1, step: 0, result: { error: "No.", warnings: [] }, marks: {} },
    ].map((last) => [last.verb, fc.constant([{ verb: "update.run" }, last])]),
  ),
  ...Object.fromEntries(
    [
      [CEPH_POOL],
      [CEPH_POOL, { verb: "pool.delete", pool: "ceph" }],
      [{ verb: "pool.extend", pool: "main", member: poolMember(1, 9) }],
      [{ verb: "pool.reduce", pool: "main", node: "node3" }],
      [{ verb: "pool.erase", pool: "main", volume: FORMER.volume }],
      [{ verb: "pool.note", disk: FORMER.id, lost: null }],
      [poolReport(2)],
      [POOLED],
      [...FORMER_RESTORED, { verb: "disk.resize", resource: "former", sizeBytes: 2 ** 29 }],
      [POOLED, { verb: "disk.relocate", resource: "pooled", from: "node2", to: "node3" }],
      [POOLED, { verb: "disk.erase", resource: "pooled" }],
    ].map((steps) => [steps.at(-1)!.verb, fc.constant(steps)]),
  ),
  ...Object.fromEntries(
    [
      [NAS],
      [NAS, { verb: "backuptarget.set", target: "nas", bandwidth: 10 }],
      [NAS, { verb: "backuptarget.delete", target: "nas" }],
      [NAS, { verb: "backup.verify", target: "nas" }],
      [NAS, { verb: "backup.delete", target: "nas", id: ATTEMPT.id }],
      [...TESTED_ROLE, { verb: "backup.test", group: RESTORED_ROLE.name, target: "nas" }],
      [
        ...TESTED_ROLE,
        { verb: "backup.restored", group: RESTORED_ROLE.name, target: "nas", id: ATTEMPT.id, tookMs: 1 },
      ],
      [NAS, { verb: "backup.compare", target: "nas" }],
      [NAS, { verb: "backup.adopt", target: "nas", backups: [] }],
      [NAS, { verb: "backup.repair", target: "nas", lost: [] }],
      NIGHTLY,
      [...NIGHTLY, { verb: "backupjob.set", job: "nightly", keepDaily: 1 }],
      [...NIGHTLY, { verb: "backupjob.schedule", job: "nightly", dueAtWallMs: null, nextAtWallMs: 9_000_000 }],
      [RESTORED_ROLE, { verb: "restore.link", group: RESTORED_ROLE.name, roleId: "old/g1.1" }],
      [{ verb: "restore.generations", above: 7 }],
      [{ verb: "restore.origin", origin: { clusterId: "c", name: "old", target: "nas", backup: "1", map: [] } }],
      STAGING,
      DISCARDING,
      [...DISCARDING, { verb: "formerdata.delete", id: RESTORE.id }],
      BACKUP_DUE,
      [...BACKUP_DUE, { verb: "backup.overdue", task: ATTEMPT.task }],
      PAIRED,
      [...PAIRED, { verb: "standby.set", change: { testDays: 7 } }],
      [...PAIRED, { verb: "standby.note", term: 0, change: { announced: "a" } }],
      [...PAIRED, { verb: "standby.backup" }],
      [...PAIRED, { verb: "standby.close" }],
      [...REPLICATED, { verb: "standby.choose", group: "orders", node: "node1" }],
      [{ verb: "alert.set", alert: "ops", to: "https://example.com/other" }],
      [{ verb: "network.tunnels", node: "node1", ends: [], confirmed: [] }],
      BACKUP_BEGUN,
      [...BACKUP_BEGUN, { verb: "backup.cancel" }],
      [...BACKUP_BEGUN, { verb: "backupjob.delete", job: "nightly" }],
    ].map((steps) => [steps.at(-1)!.verb, fc.constant(steps)]),
  ),
  "standby.turn": fc
    .subarray(TURNS)
    .map((turns) => [...PAIRED, ...turns.map((turn) => ({ verb: "standby.turn", turn }))]),
  "backup.finish": fc
    .constantFrom(...BACKUP_OUTCOMES)
    .map((outcome) => [...BACKUP_BEGUN, { verb: "backup.finish", ...ATTEMPT, outcome, backup: BACKUP }]),
  "update.due": fc.constant([
    { verb: "update.set", properties: { Schedule: "0 3 * * *" } },
    { verb: "update.due", atWallMs: 9_000_000 },
  ]),
  "node.resiliency": fc.constant([{ verb: "node.resiliency", node: 1, incarnation: 1, periods: {} }]),
  "diskmove.record": fc.constant([{ verb: "diskmove.record", resource: "r1.1", id: "", action: "abort" }]),
  "migration.record": fc.constant([{ verb: "migration.record", resource: "r1.1", attempt: 1, from: "a", to: "b" }]),
  "disk.promise": fc.constant([
    { verb: "disk.promise", id: "data", node: 1, start: "1.1.1", device: "/dev/watchdog", timeoutMs: 5_000 },
  ]),
  "disk.choose": fc.constant([...RESTORED, { verb: "disk.choose", resource: "restored", node: "node2" }]),
  "disk.verify": fc.constant([
    ...RESTORED,
    {
      verb: "disk.ledger",
      id: "drbd:00000002",
      node: "node1",
      lineage: 0,
      change: { kind: "observed", version: 1, complete: ["node1:x", "node2:y"] },
    },
    { verb: "disk.verify", resource: "restored" },
  ]),
  "replica.ledger": fc.constant([...REPLICATED, { verb: "group.online", group: "orders" }]),
  "replica.rebuild": fc.constant([...REPLICATED, { verb: "replica.rebuild", group: "orders", node: "node2" }]),
  "replica.upgrade": fc.constant([
    ...REPLICATED,
    { verb: "replica.upgrade", group: "orders", version: 17, programs: "" },
  ]),
  "realm.create": fc.constant([{ verb: "realm.create", name: "new", type: "Domain" }]),
  "realm.set": fc.constant([{ verb: "realm.set", realm: "corp", url: "ldap://other", base: null }]),
  "user.create": fc.constant([{ verb: "user.create", name: "new", access: "Read", realm: "corp", membersOf: "a" }]),
  "user.set": fc.constant([{ verb: "user.set", user: "ada", access: "Read" }]),
  "alert.sent": fc.constant([{ verb: "alert.sent", alert: "ops", event: "1.1.1" }]),
  "share.add": fc.constant(FILE_SERVER),
  "second-factor.set": fc.constant([FACTOR]),
  "second-factor.use": fc.constant([FACTOR, { verb: "second-factor.use", owner: FACTOR.user, step: 1 }]),
  "second-factor.move": fc.constant([FACTOR, { verb: "second-factor.move", owner: FACTOR.user, user: "bo@corp" }]),
  "second-factor.reset": fc.constant([FACTOR, { verb: "second-factor.reset", user: FACTOR.user }]),
  "share.user-add": fc.constant(FILE_SERVER),
  "share.rename": name.map((to) => [...FILE_SERVER, { verb: "share.rename", ...FILES, name: to }]),
  "share.set": name.map((comment) => [...FILE_SERVER, { verb: "share.set", ...FILES, comment }]),
  "share.remove": fc.constant([...FILE_SERVER, { verb: "share.remove", ...FILES }]),
  "share.user-set": fc.constant([...FILE_SERVER, { verb: "share.user-set", ...FILES, groups: ["staff"] }]),
  "share.user-remove": fc.constant([...FILE_SERVER, { verb: "share.user-remove", ...FILES }]),
  "iscsi.target-add": fc.constant(ISCSI),
  "iscsi.target-set": fc.constant([...ISCSI, { verb: "iscsi.target-set", group: "san", target: "db", chapUser: "" }]),
  "iscsi.target-remove": fc.constant([...ISCSI, { verb: "iscsi.target-remove", group: "san", target: "db" }]),
  "iscsi.disk-add": fc.constant(LUN),
  "iscsi.disk-grow": fc.constant([...LUN, { verb: "iscsi.disk-grow", group: "san", disk: "data", size: "2G" }]),
  "iscsi.disk-remove": fc.constant([...LUN, { verb: "iscsi.disk-remove", group: "san", disk: "data" }]),
  "volume.add": fc.constant(VOLUME),
  "volume.remove": fc.constant([
    ...VOLUME,
    { verb: "group.offline", group: "shared volume" },
    { verb: "volume.remove", volume: "shared" },
  ]),
  "checkpoint.record": fc
    .record({ node: nodeName, generation: fc.nat(9), problem: name })
    .map((given) => [{ verb: "checkpoint.record", resource: "idle-program", ...given }]),
};

/** One command, or one with the command that prepares it. Built once, because building arbitraries is slow. */
const move: fc.Arbitrary<readonly object[]> = fc.oneof(
  ...VERBS.map((verb) => {
    const random = randomCommand(verb).map((one) => [one]);
    const likely = LIKELY[verb];
    return likely === undefined ? random : fc.oneof(random, likely);
  }),
);

function begin(): Driver {
  const driver = Driver.started(3, true);
  driver.role("web", { preferred: ["node1", "node2"] });
  driver.role("idle", { online: false });
  driver.role("shop");
  driver.do({ verb: "resource.set", resource: "idle-program", checkpoints: ["/etc/idle"] });
  driver.do({ verb: "groupset.create", name: "back", groups: ["web"] });
  driver.do({ verb: "affinity.create", name: "apart", type: "DifferentNode", groups: ["web", "shop"], soft: true });
  driver.do({ verb: "faultdomain.create", name: "west", type: "Site" });
  driver.do({ verb: "node.pause", node: "node3" });
  driver.do({ verb: "user.create", name: "ada", access: "Operate", roles: ["web"], login: "ada" });
  driver.do({ verb: "realm.create", name: "corp", type: "Ldap", url: "ldaps://one" });
  driver.do({ verb: "alert.create", name: "ops", to: "https://example.com/key" });
  for (const node of [1, 2, 3])
    driver.do({
      verb: "network.discover",
      node: `node${node}`,
      interfaces: [0, 1].map((subnet) => ({
        adapter: `eth${subnet}`,
        hardwareAddress: `02:00:00:00:0${subnet}:0${node}`,
        addresses: [`10.0.${subnet}.${node}/24`],
        defaultGateway: subnet === 0,
      })),
    });
  for (const node of [1, 2, 3])
    driver.do({ verb: "keys.record", step: { kind: "identify", node, machine: String(node).repeat(64) } });
  driver.do({
    verb: "pool.create",
    name: "main",
    members: [1, 2, 3].map((node) => poolMember(node)),
    disks: { [FORMER.id]: { name: "former", sizeBytes: FORMER.sizeBytes, verifiedAtWallMs: 0 } },
  });
  for (const node of [1, 2, 3]) driver.do(poolReport(node));
  return driver;
}

/** As it would come out of the log: what JSON does not carry is gone. */
function throughTheLog(given: unknown): Command {
  return JSON.parse(JSON.stringify(given)) as Command;
}

function checkOne(driver: Driver, given: unknown): void {
  const before = driver.configuration();
  const everything = driver.everything();
  const backup = core.describeBackup(driver.state);
  const hash = core.durableHash(driver.state);
  const dry = core.dryRun(driver.state, throughTheLog(given));
  assert.equal(driver.everything(), everything, "a dry run changed something");
  const result = driver.command(throughTheLog(given));
  const error = result.outcome?.error ?? null;
  assert.notEqual(error?.code, "MUSTER_INTERNAL", error?.message);
  if (error !== null) {
    assert.equal(driver.configuration(), before, `refused with ${error.code}, and something was changed`);
    assert.ok(error.message.length > 5 && error.next.length > 5);
    assert.deepEqual(result.effects, [], "a refused command orders nothing");
  }
  // Only what the service of a cluster asks for is not an administrator's to try.
  assert.equal(dry.error?.code ?? null, error?.code ?? null, "the dry run said otherwise");
  driver.settle();
  assert.equal(core.recomputedHashes(driver.state).state, core.stateHash(driver.state));
  assert.equal(core.snapshot(core.restore(core.snapshot(driver.state))), core.snapshot(driver.state));
  core.describeCluster(driver.state);
  core.describeBackupStatus(driver.state);
  askAsServices(driver.state);
  // The copy on a disk witness is written only after this hash has changed.
  if (core.durableHash(driver.state) === hash) assert.deepEqual(core.describeBackup(driver.state), backup);
}

test(`${RUNS} commands of every kind, one after the other on clusters that they change`, async (context) => {
  const carriedOut = new Map<string, number>(VERBS.filter((verb) => verb !== "group.cancel").map((verb) => [verb, 0]));
  await fc.assert(
    fc.property(fc.array(move, { minLength: 1, maxLength: 12 }), (moves) => {
      const driver = begin();
      for (const one of moves.flat()) {
        const { verb, id } = one as { verb: string; id?: unknown };
        // The id of a role depends on when it was created.
        const known = id === "orders" ? { ...one, id: driver.state.groupIdNamed(id) } : one;
        // So does the revision of a second factor.
        const revision = driver.state.tables.secondFactors.get(FACTOR.user)?.revision;
        checkOne(driver, /^second-factor.(use|move)$/.test(verb) ? { revision, ...known } : known);
        if (driver.lastOutcome?.error === null) carriedOut.set(verb, (carriedOut.get(verb) ?? 0) + 1);
      }
    }),
    { numRuns: Math.ceil(RUNS / 6), seed: SEED },
  );
  const rarest = [...carriedOut].sort(([, one], [, other]) => one - other);
  context.diagnostic(`carried out least often: ${rarest.slice(0, 8).join(" ")}`);
  // A fuzzer whose commands are always refused tests only the validation.
  assert.deepEqual(
    rarest.filter(([, count]) => count === 0),
    [],
    "verbs that were never carried out",
  );
});

test("a batch of the database changes all of it or nothing", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(operation, { maxLength: 5 }), { minLength: 1, maxLength: 6 }), (batches) => {
      const driver = Driver.started(1);
      for (const operations of batches) {
        const before = JSON.stringify(
          core.databaseKeys(driver.state).map((key) => [key, core.databaseValue(driver.state, key)]),
        );
        const result = driver.command(throughTheLog({ verb: "database.batch", operations }));
        const error = result.outcome?.error ?? null;
        assert.notEqual(error?.code, "MUSTER_INTERNAL", error?.message);
        const after = JSON.stringify(
          core.databaseKeys(driver.state).map((key) => [key, core.databaseValue(driver.state, key)]),
        );
        if (error !== null) assert.equal(after, before);
      }
    }),
    { numRuns: 1_500, seed: SEED },
  );
});
