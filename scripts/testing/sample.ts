import { BACKUP_PROGRAMS, HOST_PROGRAMS, REPLICATED_PROGRAMS, SUITES } from "./suites.ts";
import type { Suite } from "./suites.ts";

/**
 * The safety sample, which CI runs for every change: what keeps two owners apart and data intact. Within a file,
 * scenarios are chosen by `isSampled` (test/support/sample.ts). Features are left to the rotation (rotation.ts).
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

/** By the name of the suite. */
export const SAMPLES: Readonly<Record<string, Sample>> = {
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
    files: ["checkers", "cluster-disks", "freezing", "host-pause", "network-faults", "node-faults", "upgrade"],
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
  network: {},
  monitor: { files: ["fencing", "role-lock"] },
  database: { isPaired: true },
  storage: { files: ["drbd", "scsi"], isPaired: true },
  "replicated PostgreSQL": { files: ["failover"], needs: REPLICATED_PROGRAMS, isPaired: true },
  backups: { files: ["exchange", "restores"], needs: [...BACKUP_PROGRAMS, "qemu-img", "nbdcopy"], isPaired: true },
};

export const SAFETY_SAMPLE: readonly Suite[] = SUITES.flatMap((suite) => {
  const sample = SAMPLES[suite.name];
  return sample === undefined ? [] : [sampled(suite, sample)];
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
