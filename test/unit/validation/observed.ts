import type {
  ClusterFacts,
  HostFacts,
  HostValues,
  Observed,
  Path,
} from "../../../src/service/validation/rules/facts.ts";
import { proposedLinks } from "../../../src/service/validation/rules/links.ts";

export const PORTS = { tcp: [3343], udp: [3343], firstLink: 5405 };
const GIB = 2 ** 30;

/** The facts of a healthy machine with these addresses. */
export function valuesOf(number: number, addresses = [`10.0.0.${number}`, `10.0.1.${number}`]): HostValues {
  const id = `id${number}`;
  return {
    system: {
      hostName: `n${number}`,
      architecture: "x86_64",
      kernel: "6.1",
      release: "Debian GNU/Linux 12 (bookworm)",
      build: "1+a",
      processors: 2,
      memoryBytes: 4 * GIB,
    },
    identities: { machineId: id, initiatorName: id, hostNqn: "", hostId: "" },
    linkAddresses: addresses,
    adapters: addresses.map((address, at) => ({
      name: `eth${at}`,
      mtu: 1_500,
      hardwareAddress: `02:00:00:00:0${at}:0${number}`,
      hasCarrier: true,
      addresses: [{ address, length: 24, isDynamic: false }],
    })),
    otherHolders: Object.fromEntries(addresses.map((address) => [address, { value: null }])),
    missingPackages: [],
    packages: { versions: { corosync: "3.1", [`only-on-${number}`]: "1" }, unfinished: [] },
    pendingReboot: null,
    isTimeSynchronized: true,
    enabledUnits: [],
    flushesRuleset: true,
    updaters: { upgradesUnattended: false, rebootsUnattended: false, restartsMuster: false },
    stateDirectory: { path: "/var/lib/muster", fileSystem: "ext4", freeBytes: GIB },
    syncLatency: { medianMs: 1, worstMs: 300 },
    dataBesideState: [],
    unwatchedMultipathDisks: [],
    watchdog: { device: "/dev/watchdog", isPresent: true },
    clock: { aheadMs: 10 * number, errorMs: 1 },
  };
}

/** A machine that could find out all these values. */
export function hostOf(name: string, values: HostValues) {
  const facts = Object.fromEntries(Object.entries(values).map(([key, value]) => [key, { value }])) as HostFacts;
  return { name, facts: { value: facts } };
}

const NO_RISKS = { risks: [], accepted: 0 };
export const CLUSTER: ClusterFacts = {
  name: "shop",
  isEmbedded: false,
  broken: [],
  maintenance: [],
  risks: { value: { quorum: NO_RISKS, network: NO_RISKS, roles: NO_RISKS } },
  readiness: [],
  backupRisks: [],
  acceptedRoles: [],
  unfilteredMachines: [],
  unconfinedContainers: [],
  machineTypes: [],
  deprecations: [],
  unfitMounts: [],
  reservedDisks: [],
  hasNvmeDisks: false,
  volumeNetworks: [],
  hypervisors: [{ node: "n1", hypervisor: "none" }],
  tokenMs: 500,
};

/** A healthy cluster of three, except for the values of n3 and the paths to it. */
export function observed(ofThird: Partial<HostValues> = {}, toThird: Partial<Path> = {}): Observed {
  const hosts = [1, 2, 3].map((number) => hostOf(`n${number}`, { ...valuesOf(number), ...(number === 3 && ofThird) }));
  const links = proposedLinks(hosts, PORTS);
  const pairs = [0, 1, 2].flatMap((from) => [0, 1, 2].filter((to) => to !== from).map((to) => [from, to] as const));
  const paths = links.flatMap(({ name, addresses }) =>
    pairs.map(([from, to]) => ({
      link: name,
      from: `n${from + 1}`,
      to: `n${to + 1}`,
      fromAddress: addresses[from]!,
      toAddress: addresses[to]!,
      tcp: { value: { 3343: { value: 1 } } },
      udp: { value: { 3343: { small: 10, full: 3 } } },
      ...(to === 2 && toThird),
    })),
  );
  return { hosts, links, paths, cluster: CLUSTER, failover: null };
}
