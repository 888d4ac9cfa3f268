import { execFileSync, spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { ROOT } from "./run-suite.ts";
import { QUICK, SUITES } from "./suites.ts";
import type { Suite } from "./suites.ts";

/** `npm test -- --changed COMMIT`: the suites beyond those of `npm test` that a change needs. */

/**
 * For each suite, parts of the paths that it covers, separated by spaces. A feature has one name in every layer, so
 * `/backups` matches its declarations, decisions, drivers and commands. A suite also covers the folders of its tests.
 */
export const COVERED: Readonly<Record<string, string>> = {
  limits: "src/model/limits.ts src/platform/text/ src/platform/http/ src/core/commands/",
  fuzz: "src/model/ src/core/ src/api/ src/cim/ src/drivers/qemu/ src/platform/xml/",
  "ordinary user": "src/platform/ src/service/admission/",
  "simulation of the lease": "src/consensus/lease/rules/ src/core/quorum/",
  "simulation of load balancing": "src/nlb/core/",
  "simulation of replicas": "src/drivers/postgresql/rules/ src/model/replicas/",
  models: "test/models/",
  "simulation of updates": "/update",
  "simulation of machines": "/migration /resiliency src/model/vms/ src/model/roles/vm-",
  simulation: "src/core/ src/consensus/",
  "simulation of the log": "src/consensus/log/ src/consensus/node/ src/core/quorum/",
  "simulation of disks": "src/core/storage/ src/model/storage/ /disk-",
  "simulation of volumes": "src/core/storage/ /volume",
  "simulation of pools": "/pool src/core/backups/ src/service/backups/ /operations /controllers",
  "bugs of pools": "src/core/commands/pool-disks src/core/backups/duties /backups/keeper /pools/keeper",
  database: "src/consensus/database/",
  engine: "src/consensus/engine/",
  "object store": "src/consensus/witness/",
  corosync: "src/consensus/engine/ src/service/engines/",
  network: "src/platform/network/ src/consensus/lease/",
  "load balancing": "src/nlb/",
  "load balancing on a wire": "/nlb/",
  monitor: "src/monitor/ src/resources/",
  agents: "src/resources/ocf/ /agent",
  shells: "/completion scripts/manual.ts",
  metrics: "/metrics /prometheus packaging/grafana/",
  containers: "/container src/resources/systemd/",
  PowerShell: "/powershell/",
  names: "/network-name",
  "management tools": "src/cim/ src/platform/xml/",
  console: "src/console/ src/platform/browser/ docs/.vitepress/",
  packaging: "packaging/ scripts/build bin/ package.json package-lock.json",
  updating: "/updates",
  "end to end": "src/api/ src/cli/ src/client/ src/automation/ src/service/ src/platform/ src/host/ /logins",
  tutorials: "docs/tutorials/",
  "replicated PostgreSQL": "/postgresql /replicas /replica-",
  backups: "/backup /former-data /standby",
  machines: "/vms /roles/vm- /qemu/ /migration",
  storage: "/storage/ /pool /volume /iscsi /physical-disk /witness/disk/",
  changes: "src/model/properties/ properties.ts /data-places /document /restart /rename",
  matrix: "src/core/answers/fault src/service/fencing/ src/service/volumes/",
  counterparts:
    "src/consensus/witness/ src/service/alerts/ src/cli/nagios.ts src/drivers/logins/ src/monitor/runtime/network-",
  lab:
    "src/consensus/ src/host/ src/lab/ src/monitor/ src/platform/network/ src/resources/systemd/ file-server /domain " +
    "/checkpoints /validation/ src/service/checks/ src/service/controllers/ src/service/engines/ " +
    "src/service/fencing/ src/service/peers/ src/service/incarnation src/service/subsystems",
};

function git(root: string, ...args: string[]): string {
  return execFileSync("git", ["-C", root, ...args], { encoding: "utf8", stdio: "pipe" });
}

export function headCommit(): string {
  return git(ROOT, "rev-parse", "--short=12", "HEAD").trim();
}

export function isInHistory(commit: string, root = ROOT): boolean {
  return spawnSync("git", ["-C", root, "merge-base", "--is-ancestor", "--end-of-options", commit, "HEAD"]).status === 0;
}

/** The files that differ from the commit, also uncommitted ones. @throws Error for an unknown commit */
export function changedFiles(commit: string, root = ROOT): string[] {
  const changed = git(root, "diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--");
  return (changed + git(root, "ls-files", "-z", "--others", "--exclude-standard")).split("\0").filter(Boolean);
}

/** The suites beyond those of `npm test` that cover one of the files, each with the first such file. */
export function suitesCovering(files: readonly string[]): Map<string, string> {
  return new Map(
    SUITES.filter((suite) => !QUICK.includes(suite)).flatMap((suite) => {
      const file = files.find((one) => covers(suite, one));
      return file === undefined ? [] : [[suite.name, file] as const];
    }),
  );
}

export function covers({ name, command }: Suite, file: string): boolean {
  if (file.endsWith(".test.ts")) return command.includes(file);
  if (file.endsWith(".md") && !file.startsWith("docs/tutorials/")) return false;
  const folders = command.filter((word) => word.startsWith("test/")).map((word) => `${dirname(word)}/`);
  // The quick suites run the stories and the other unit tests, whatever they are named after.
  const parts = /^test\/(?:stories|unit)\//.test(file) ? [] : COVERED[name]!.split(" ");
  return [...folders, ...parts].some((part) => file.includes(part));
}
