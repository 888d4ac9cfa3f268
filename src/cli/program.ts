import type { Command as Program } from "commander";
import { version } from "../model/version.ts";
import { alertCommands } from "./commands/alerts.ts";
import { auditCommands } from "./commands/audit.ts";
import { backupCommands } from "./commands/backups.ts";
import { clusterCreateCommand } from "./commands/cluster-create.ts";
import { clusterCommands } from "./commands/cluster.ts";
import { completionCommands } from "./commands/completion.ts";
import { connectionCommands } from "./commands/connections.ts";
import { consoleCommand } from "./commands/console.ts";
import { databaseCommands } from "./commands/database.ts";
import { destroyCommand } from "./commands/destroy.ts";
import { diskCommands } from "./commands/disks.ts";
import { eventCommands } from "./commands/events.ts";
import { explainingCommands } from "./commands/explaining.ts";
import { helpCommand } from "./commands/help.ts";
import { historyCommands } from "./commands/history.ts";
import { imageCommands } from "./commands/images.ts";
import { iscsiCommands } from "./commands/iscsi.ts";
import { labCommands } from "./commands/lab/index.ts";
import { leaseCommands } from "./commands/lease.ts";
import { networkCommands } from "./commands/networks.ts";
import { nlbCommands } from "./commands/nlb/index.ts";
import { nodeCommands } from "./commands/nodes.ts";
import { operationCommands } from "./commands/operations.ts";
import { placementCommands } from "./commands/placement.ts";
import { poolCommands } from "./commands/pools.ts";
import { quorumCommands } from "./commands/quorum.ts";
import { realmCommands } from "./commands/realms.ts";
import { replicaCommands } from "./commands/replicas.ts";
import { resourceCommands, typeCommands } from "./commands/resources.ts";
import { roleCommands } from "./commands/roles.ts";
import { secondFactorCommands } from "./commands/second-factors.ts";
import { shareCommands } from "./commands/shares.ts";
import { standbyCommands } from "./commands/standby.ts";
import { statusCommand } from "./commands/status.ts";
import { supportBundleCommand } from "./commands/support-bundle.ts";
import { topCommand } from "./commands/top.ts";
import { tryCommands } from "./commands/try.ts";
import { updateCommands } from "./commands/updates.ts";
import { userCommands } from "./commands/users.ts";
import { validateCommand } from "./commands/validate.ts";
import { vmCommands } from "./commands/vms/index.ts";
import { volumeCommands } from "./commands/volumes.ts";
import { witnessCommands } from "./commands/witness.ts";
import { print, printing } from "./common.ts";
import type { CommonOptions } from "./common.ts";
import { exitCodesText } from "./exit-codes.ts";
import { createFrame, inheritSettings } from "./frame.ts";
import { data } from "./output.ts";
import { procedureCommands } from "./procedures.ts";

/** The sections of the top-level help. */
const GROUPS: readonly (readonly [heading: string, names: readonly string[]])[] = [
  [
    "Monitor:",
    ["status", "top", "console", "why", "what-if", "events", "operation", "audit", "history", "support-bundle"],
  ],
  [
    "Roles and storage:",
    [
      "role",
      "resource",
      "replica",
      "postgresql",
      "vm",
      "image",
      "pool",
      "disk",
      "backup",
      "standby",
      "volume",
      "share",
      "iscsi",
      "resource-type",
      "start-order",
      "affinity",
      "site",
    ],
  ],
  [
    "Cluster:",
    [
      "cluster",
      "node",
      "validate",
      "update",
      "user",
      "realm",
      "second-factor",
      "alert",
      "network",
      "interface",
      "quorum",
      "witness",
      "kv",
    ],
  ],
  ["Other:", ["nlb", "try", "lab", "connection", "completion", "version", "exit-codes", "help"]],
];

/**
 * The functions that define commands, each with the top-level commands that need it. `help` and `completion` are not
 * named, because they read all other commands.
 */
const DEFINITIONS: readonly (readonly [nouns: readonly string[], define: (program: Program) => void])[] = [
  [["status"], statusCommand],
  [["top"], topCommand],
  [["console"], consoleCommand],
  [["why", "what-if"], (program) => explainingCommands(program, createProgram)],
  [["events"], eventCommands],
  [["audit"], auditCommands],
  [["history"], historyCommands],
  [["support-bundle"], supportBundleCommand],
  [["role"], roleCommands],
  [["resource"], resourceCommands],
  [["replica", "postgresql"], replicaCommands],
  [["vm"], vmCommands],
  [["image"], imageCommands],
  [["disk"], diskCommands],
  [["pool"], poolCommands],
  [["backup"], backupCommands],
  [["standby"], standbyCommands],
  [["volume"], volumeCommands],
  [["share"], shareCommands],
  [["iscsi"], iscsiCommands],
  [["operation"], operationCommands],
  [["resource-type"], typeCommands],
  [["start-order", "affinity", "site"], placementCommands],
  [["cluster"], allClusterCommands],
  [["node", "service"], nodeCommands],
  [["validate"], validateCommand],
  [["update"], updateCommands],
  [["user"], userCommands],
  [["realm"], realmCommands],
  [["second-factor"], secondFactorCommands],
  [["alert"], alertCommands],
  [["network", "interface"], networkCommands],
  [["quorum", "witness"], quorumCommands],
  [["quorum", "witness"], witnessCommands],
  [["kv"], databaseCommands],
  [["nlb"], nlbCommands],
  [["try"], tryCommands],
  [["lab"], labCommands],
  [["lease"], leaseCommands],
  [["connection"], connectionCommands],
  [[], completionCommands],
  [["version", "exit-codes"], informationCommands],
  [[], helpCommand],
];

/**
 * The muster command; nothing runs until it is given a command line. Errors of the command line are thrown, and not
 * printed as well.
 *
 * @param noun the first word of the command line, such as "role". The program may then lack the other nouns, which
 *   saves the time to define them. Without it, or for an unknown word, the program has all of them.
 */
export function createProgram(noun?: string): Program {
  const program = createFrame();
  const needed = DEFINITIONS.filter(([nouns]) => nouns.some((one) => one === noun));
  const isWhole = needed.length === 0;
  for (const [, define] of isWhole ? DEFINITIONS : needed) define(program);
  for (const parent of isWhole ? [program] : program.commands) procedureCommands(parent);
  for (const [heading, names] of GROUPS)
    for (const name of names) program.commands.find((command) => command.name() === name)?.helpGroup(heading);
  inheritSettings(program);
  return program;
}

function allClusterCommands(program: Program): void {
  const cluster = clusterCommands(program);
  clusterCreateCommand(cluster);
  destroyCommand(cluster);
}

function informationCommands(program: Program): void {
  printing(program.command("version").description("print the version of Muster")).action((options: CommonOptions) =>
    print(options, { version }, () => version),
  );
  program
    .command("exit-codes")
    .description("list the exit codes")
    .action(() => data(exitCodesText()));
}
