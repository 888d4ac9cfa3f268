import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { HostFacts, Observed } from "../../../src/service/validation/rules/facts.ts";
import { compare, judge } from "../../../src/service/validation/rules/judge.ts";
import { proposedLinks } from "../../../src/service/validation/rules/links.ts";
import { CLUSTER, hostOf, observed, PORTS, valuesOf } from "./observed.ts";

const { system, stateDirectory } = valuesOf(3);

/** The checks that neither passed nor are irrelevant. */
function open(seen: Observed): string[] {
  return judge(seen)
    .filter(({ outcome }) => outcome !== "passed" && outcome !== "notApplicable")
    .map(({ id, outcome }) => `${id} ${outcome}`);
}

const withCluster = (facts: Partial<typeof CLUSTER>): Observed => ({
  ...observed(),
  cluster: { ...CLUSTER, ...facts },
});
const withSpareDisk = (outcome: "accepted" | "unknown"): Observed => {
  const trials = [{ fenced: "n1", by: "n2", outcome, detail: "" }];
  const value = { name: "spare", driver: "scsi", isProven: false, trials, summary: "It is not proven." };
  return withCluster({ reservedDisks: [{ name: "spare", test: { value } }] });
};
const withVolume = (hasClients: boolean, guests: readonly string[]): Observed =>
  withCluster({ volumeNetworks: [{ volume: "data", server: "data volume server", network: "N", hasClients, guests }] });
const withThird = (facts: Observed["hosts"][number]["facts"], seen = observed()): Observed => ({
  ...seen,
  hosts: seen.hosts.with(2, { name: "n3", facts }),
});
const failover = (removedMs: number | null, on: string | null, onlineMs: number | null): Observed => ({
  ...observed(),
  failover: { value: { node: "n2", limitMs: 9_000, removedMs, roles: [{ name: "web", on, onlineMs }] } },
});
const unconfinedContainers = [{ role: "app", resource: "app container", access: ["the node's network"] }];
const unready = (isUnknown: boolean) => [
  { node: "n2", isChecked: true, problems: [{ role: "web", resource: "it", text: "no", isUnknown, forMs: 0 }] },
];

// Mistakes that the hosts of a lab can have are planted in test/lab/validation.test.ts.
describe("the judge", () => {
  const cases: readonly (readonly [name: string, seen: Observed, ...expected: string[]])[] = [
    ["a healthy cluster", observed()],
    ["healthy machines", { ...observed(), cluster: null }],
    ["little memory", observed({ system: { ...system, memoryBytes: 2 ** 29 } }), "memory warning"],
    ["a third of the others' memory", observed({ system: { ...system, memoryBytes: 2 ** 32 / 3 } }), "memory warning"],
    ["another build", observed({ system: { ...system, build: "1+b" } }), "muster-version warning"],
    ["state on NFS", observed({ stateDirectory: { ...stateDirectory, fileSystem: "nfs4" } }), "state-directory failed"],
    ["data beside the state", observed({ dataBesideState: [{ role: "db", path: "/srv/db" }] }), "role-data warning"],
    ["plain multipath", observed({ unwatchedMultipathDisks: ["/dev/dm-0"] }), "marginal-paths warning"],
    ["little space", observed({ stateDirectory: { ...stateDirectory, freeBytes: 1e8 } }), "state-directory warning"],
    ["a disk that stalls", observed({ syncLatency: { medianMs: 1, worstMs: 6_000 } }), "sync-latency failed"],
    ["no time server", observed({ isTimeSynchronized: false }), "time-source warning"],
    ["a clock 2 s behind", observed({ clock: { aheadMs: -2_000, errorMs: 5 } }), "clocks warning"],
    ["a clock 9 s ahead", observed({ clock: { aheadMs: 9_000, errorMs: 5 } }), "clocks failed"],
    ["a slow answer is no wrong clock", observed({ clock: { aheadMs: 2_000, errorMs: 2_000 } }), "clocks notChecked"],
    ["a slow link", observed({}, { tcp: { value: { 3343: { value: 250 } } } }), "link-quality warning"],
    ["one lost packet", observed({}, { udp: { value: { 3343: { small: 9, full: 1 } } } })],
    [
      "datagrams that cannot be counted",
      observed({}, { udp: { problem: "n3: receiving probes needs root" } }),
      ...["links", "firewall", "mtu", "link-quality"].map((id) => `${id} notChecked`),
    ],
    [
      "a disk with reservations",
      withCluster({ reservedDisks: [{ name: "data", test: null }] }),
      "reservations notChecked",
    ],
    ["a spare disk whose fence does not hold", withSpareDisk("accepted"), "reservations failed"],
    ["a spare disk whose test is incomplete", withSpareDisk("unknown"), "reservations notChecked"],
    ["a volume on a private network", withVolume(false, [])],
    ["a volume on the network of clients", withVolume(true, []), "volume-networks warning"],
    ["a volume on the network of a guest", withVolume(false, ["vm1"]), "volume-networks warning"],
    ["a role that cannot start", withCluster({ readiness: unready(false) }), "roles failed"],
    ["the same, accepted", withCluster({ readiness: unready(false), acceptedRoles: ["web"] })],
    ["a readiness check that hangs", withCluster({ readiness: unready(true) }), "roles notChecked"],
    [
      "a cluster on hold",
      withCluster({ risks: { problem: "It is on hold" } }),
      ...["redundancy", "quorum", "node-loss"].map((id) => `${id} notChecked`),
    ],
    [
      "a guest without a filter",
      withCluster({ unfilteredMachines: [{ role: "vm", resource: "vm machine", adapters: ["net0"] }] }),
      "guest-filters warning",
    ],
    ["a container with access to its node", withCluster({ unconfinedContainers }), "container-access warning"],
    ["the same, accepted", withCluster({ unconfinedContainers, acceptedRoles: ["app"] })],
    [
      "a node that cannot be asked about machine types",
      withCluster({
        machineTypes: [{ role: "vm", type: "pc-q35-7.2" }],
        deprecations: [{ node: "n3", types: { problem: "it is down" } }],
      }),
      "machine-types notChecked",
    ],
    [
      "a role with data and no backup",
      withCluster({
        backupRisks: [{ text: "No job backs up the data of role 'db'.", command: "muster backup status" }],
      }),
      "backups warning",
    ],
    ["a virtual node", withCluster({ hypervisors: [{ node: "n3", hypervisor: "kvm" }] }), "virtual-nodes warning"],
    [
      "the same with the profile slow",
      withCluster({ hypervisors: [{ node: "n3", hypervisor: "kvm" }], tokenMs: 2_500 }),
    ],
    ["a node that may be virtual", withCluster({ hypervisors: [{ node: "n3", hypervisor: "unknown" }] })],
    [
      "a file server with a soft mount",
      withCluster({ unfitMounts: [{ node: "n3", path: "/mnt/nas", problem: "it is mounted without 'hard'" }] }),
      "guest-mounts warning",
    ],
    ["a failover", failover(1_000, "n1", 2_000)],
    ["a role that does not come back", failover(1_000, null, null), "failover failed"],
    ["a role that comes back only with its node", failover(1_000, "n2", 8_000), "failover failed"],
  ];
  for (const [name, seen, ...expected] of cases) test(name, () => assert.deepEqual(open(seen), expected));

  test("passes no check of machines when one of them is silent", () => {
    const passed = judge(withThird({ problem: "it is down" })).filter(({ outcome }) => outcome === "passed");
    assert.deepEqual(
      passed.map(({ id }) => id),
      [
        "redundancy",
        "health",
        "quorum",
        "roles",
        "node-loss",
        "backups",
        "guest-mounts",
        "guest-filters",
        "container-access",
      ],
    );
  });

  test("reports every fact that could not be read, with the reason", () => {
    const facts = hostOf("n3", valuesOf(3)).facts.value;
    for (const key of Object.keys(facts).filter((one) => one !== "linkAddresses")) {
      const checks = judge(withThird({ value: { ...facts, [key]: { problem: "EACCES" } } }));
      assert.ok(
        checks.some(({ outcome, unchecked }) => outcome === "notChecked" && unchecked.includes("n3: EACCES.")),
        key,
      );
    }
  });

  test("survives facts of another shape", () => {
    assert.ok(open(withThird({ value: {} as HostFacts })).includes("packages notChecked"));
  });

  test("removes control characters from the output of hosts", () => {
    assert.doesNotMatch(JSON.stringify(judge(observed({ pendingReboot: "\u001b[2Jx" }))), /u001b/);
  });
});

describe("the comparison with the previous report", () => {
  const slow = (medianMs: number) => ({ syncLatency: { medianMs, worstMs: medianMs } });
  const previous = { id: "earlier", checks: judge(observed({ ...slow(200), pendingReboot: "yes" })) };

  test("recognizes a finding whose measurement has changed", () => {
    const { checks, resolved } = compare(judge(observed({ ...slow(300), isTimeSynchronized: false })), previous);
    assert.deepEqual(
      checks.flatMap(({ findings }) => findings.map(({ key, isNew }) => [key, isNew])),
      [
        ["sync-latency/n3", false],
        ["time-source/n3", true],
      ],
    );
    assert.deepEqual(
      resolved.map(({ key }) => key),
      ["reboot/n3"],
    );
  });

  test("resolves nothing that was not checked again", () => {
    assert.deepEqual(compare(judge(withThird({ problem: "it is down" })), previous).resolved, []);
  });
});

describe("links before there is a cluster", () => {
  const pair = (...addresses: string[]) =>
    proposedLinks([hostOf("n1", valuesOf(1)), hostOf("n2", valuesOf(2, addresses))], PORTS).map(
      (link) => link.addresses[1],
    );

  test("are paired by subnet", () => assert.deepEqual(pair("10.0.1.2", "10.0.0.2"), ["10.0.0.2", "10.0.1.2"]));
  test("have a gap where a machine has no address", () => assert.deepEqual(pair("10.0.1.2"), [null, "10.0.1.2"]));
  test("are paired by position behind a router", () =>
    assert.deepEqual(pair("10.5.0.2", "10.6.0.2"), ["10.5.0.2", "10.6.0.2"]));
});
