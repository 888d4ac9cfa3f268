import { chosenCases } from "../../test/ocf/support/cases.ts";
import {
  BACKUP_PROGRAMS,
  FILE_SERVER_PROGRAMS,
  HOST_PROGRAMS,
  QUICK,
  REPLICATED_PROGRAMS,
  SUITES,
  UPDATING,
  VM_PROGRAMS,
  WIRE,
} from "./suites.ts";
import type { Suite } from "./suites.ts";

/**
 * What CI runs of the suites beyond `npm test`. A suite that is not named here runs whole. Within a file, scenarios are
 * chosen by `isSampled` (test/support/sample.ts).
 *
 * Choose for coverage and time: safety checkers first, then one file for each subject. Never remove a file or a seed
 * because it fails.
 */

interface Sample {
  /** Names of test files, without directory and `.test.ts`. */
  readonly files?: readonly string[];
  /** Replaces the number after `--seeds`. */
  readonly seeds?: number;
  /** Replaces the command. */
  readonly command?: readonly string[];
  /** Replaces the programs that the whole suite needs, so that CI installs less. */
  readonly needs?: readonly string[];
  readonly isAlone?: boolean;
}

/** null = CI leaves the suite out. */
export const SAMPLES: Readonly<Record<string, Sample | null>> = {
  "simulation of the lease": { seeds: 500 },
  simulation: { seeds: 60 },
  "simulation of the log": { seeds: 200 },
  "simulation of disks": { seeds: 80 },
  "simulation of volumes": { seeds: 50 },
  "simulation of updates": { seeds: 15 },
  "simulation of machines": { seeds: 40 },
  "simulation of pools": { seeds: 25 },
  "simulation of load balancing": { seeds: 1_000 },
  "simulation of replicas": { seeds: 500 },
  // A model's result depends only on its own file. CI checks those that keep two owners apart.
  models: { command: ["node", "test/models/check.ts", "lease", "hold", "claim", "migration"] },
  // Ceph takes longer to install and start than any other program.
  "object store": null,
  corosync: {
    files: ["configuration", "connectivity", "datagrams", "heartbeat", "lease-datagrams", "membership", "roster"],
  },
  "load balancing": {
    files: ["api", "carrying-out", "changes", "control", "nft-filter", "xdp-hosts", "xdp-random"],
    needs: [...WIRE, "tc"],
  },
  "load balancing on a wire": { files: ["changes", "planned"] },
  monitor: {
    files: [
      "application-copy",
      "chaos",
      "command-line",
      "fencing",
      "hostile-programs",
      "ip-address",
      "lifecycle",
      "role-lock",
      "runner",
      "shared-suite",
    ],
  },
  agents: { needs: ["ocf-tester", "ip", ...chosenCases(true).flatMap(({ needs }) => needs)] },
  machines: {
    files: ["confinement", "disk-owners", "hostile-guests", "nfs", "opened-files", "vms"],
    needs: VM_PROGRAMS,
  },
  "replicated PostgreSQL": { files: ["failover", "traps"], needs: REPLICATED_PROGRAMS },
  backups: { files: ["damage", "omissions", "exchange", "restores", "model", "files"], needs: BACKUP_PROGRAMS },
  "bugs of pools": null,
  metrics: null,
  containers: null,
  PowerShell: null,
  console: { files: ["pages"], needs: ["chromium", ...HOST_PROGRAMS] },
  packaging: { files: ["bundle", "exports", "notify"], needs: [], isAlone: false },
  updating: { files: ["restarts", "tasks"], needs: UPDATING },
  "end to end": {
    files: ["database", "failures", "mixed-builds", "reader", "restore", "secrets"],
    needs: [],
  },
  matrix: {
    command: [
      "node",
      "--disable-warning=ExperimentalWarning",
      "test/matrix/main.ts",
      "ceph/owner/power-off",
      "ceph/coordinator/pause",
    ],
  },
  lab: {
    files: [
      "bad-moments",
      "checkers",
      "cluster-disks",
      "databases",
      "file-servers",
      "freezing",
      "interrupted-join",
      "keys",
      "known-copies",
      "host-pause",
      "network-faults",
      "node-faults",
      "ports",
      "register-state",
      "role-scope",
      "sabotage",
      "shutdown",
      "standby",
      "support-bundle",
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
      ...FILE_SERVER_PROGRAMS,
    ],
  },
};

/** `npm run test:ci`. */
export const CI_SUITES: readonly Suite[] = SUITES.flatMap((suite) => {
  const sample = QUICK.includes(suite) ? undefined : SAMPLES[suite.name];
  if (sample === null) return [];
  return [sample === undefined ? suite : sampled(suite, sample)];
});

function sampled(
  suite: Suite,
  { files, seeds, command = suite.command, needs = suite.needs, isAlone = suite.isAlone }: Sample,
): Suite {
  const isChosen = (word: string): boolean =>
    files === undefined || !word.endsWith(".test.ts") || files.some((name) => word.endsWith(`/${name}.test.ts`));
  const chosen = files?.join(", ") ?? (seeds === undefined ? "a sample" : `${seeds} seeds`);
  return {
    ...suite,
    covers: `${suite.covers} (here: ${chosen})`,
    command: command.map((word, at) => (command[at - 1] === "--seeds" ? String(seeds ?? word) : word)).filter(isChosen),
    needs,
    isAlone,
  };
}
