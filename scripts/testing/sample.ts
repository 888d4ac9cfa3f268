import {
  BACKUP_PROGRAMS,
  HOST_PROGRAMS,
  QUICK,
  REPLICATED_PROGRAMS,
  shortened,
  SUITES,
  VM_PROGRAMS,
  WIRE,
} from "./suites.ts";
import type { Suite } from "./suites.ts";

/**
 * What CI runs of the suites beyond `npm test`. A suite that is not named here runs whole. Within a file, scenarios are
 * chosen by `isSampled` (test/support/sample.ts).
 *
 * Choose for coverage and time: what keeps two owners apart and data intact comes first. Features are left to
 * `npm test -- --changed`.
 *
 * Never remove a file or a seed because it fails.
 */

interface Sample extends Pick<Suite, "isPaired"> {
  /** Names of test files, without directory and `.test.ts`. */
  readonly files?: readonly string[];
  /** Replaces the number after `--seeds`. */
  readonly seeds?: number;
  /** Replaces the command. */
  readonly command?: readonly string[];
  /** Replaces the programs that the whole suite needs, so that CI installs less. */
  readonly needs?: readonly string[];
}

/** null = CI leaves the suite out. */
export const SAMPLES: Readonly<Record<string, Sample | null>> = {
  "ordinary user": null,
  "simulation of the lease": { seeds: 500 },
  simulation: { seeds: 40 },
  "simulation of the log": { seeds: 200 },
  "simulation of disks": { seeds: 60 },
  "simulation of volumes": { seeds: 50 },
  "simulation of updates": { seeds: 15 },
  "simulation of machines": { seeds: 40 },
  "simulation of pools": { seeds: 25 },
  "simulation of load balancing": { seeds: 1_000 },
  "simulation of replicas": { seeds: 500 },
  // A model's result depends only on its own file. CI checks one run of those that keep two owners apart.
  models: { command: ["node", "test/models/check.ts", "lease: views", "hold: three", "claim: three"] },
  lab: {
    files: [
      "checkers",
      "cluster-disks",
      "freezing",
      "host-pause",
      "interrupted-join",
      "network-faults",
      "node-faults",
      "role-scope",
      "shutdown",
      "standby",
      "unasked",
      "upgrade",
      "virtual-nodes",
    ],
    needs: [
      ...HOST_PROGRAMS,
      "systemctl",
      "dbus-daemon",
      "cc",
      "mkfs.xfs",
      "pg_createcluster",
      "python3",
      "ocf-tester",
    ],
  },
  corosync: {
    files: ["configuration", "connectivity", "datagrams", "heartbeat", "lease-datagrams", "membership", "roster"],
  },
  "load balancing": { files: ["carrying-out", "nft-filter"], needs: [...WIRE, "tc"] },
  monitor: { files: ["fencing", "hostile-programs", "role-limits", "role-lock"] },
  machines: { files: ["vms"], needs: VM_PROGRAMS, isPaired: true },
  storage: { files: ["drbd", "scsi", "witness"], isPaired: true },
  "replicated PostgreSQL": { files: ["failover"], needs: REPLICATED_PROGRAMS, isPaired: true },
  backups: {
    files: ["chains", "exchange", "restores", "model"],
    needs: [...BACKUP_PROGRAMS, "qemu-img", "nbdcopy"],
    isPaired: true,
  },
  console: { files: ["pages"], needs: ["chromium", ...HOST_PROGRAMS] },
  packaging: { files: ["bundle", "exports", "notify"], needs: [], isPaired: true },
  "end to end": { files: ["database", "secrets"], needs: [] },
  changes: { isPaired: true },
  database: { isPaired: true },
  "management tools": { isPaired: true },
  agents: null,
  "bugs of pools": null,
  containers: null,
  counterparts: null,
  engine: null,
  "load balancing on a wire": null,
  matrix: null,
  metrics: null,
  names: null,
  "object store": null,
  PowerShell: null,
  shells: null,
  tutorials: null,
  updating: null,
};

/** `npm run test:ci`. */
export const CI_SUITES: readonly Suite[] = SUITES.flatMap((suite) => {
  // The later suites need the whole build.
  if (QUICK.includes(suite)) return [suite.name === "build" ? suite : shortened(suite)];
  const sample = SAMPLES[suite.name];
  if (sample === null) return [];
  return [sample === undefined ? suite : sampled(suite, sample)];
});

function sampled(
  suite: Suite,
  { files, seeds, command = suite.command, needs = suite.needs, ...marks }: Sample,
): Suite {
  const isChosen = (word: string): boolean =>
    files === undefined || !word.endsWith(".test.ts") || files.some((name) => word.endsWith(`/${name}.test.ts`));
  const chosen = files?.join(", ") ?? (seeds === undefined ? "a sample" : `${seeds} seeds`);
  return {
    ...suite,
    ...marks,
    covers: `${suite.covers} (here: ${chosen})`,
    command: command.map((word, at) => (command[at - 1] === "--seeds" ? String(seeds ?? word) : word)).filter(isChosen),
    needs,
  };
}
