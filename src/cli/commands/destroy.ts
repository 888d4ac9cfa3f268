import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { forgetOwnMembership } from "../../host/create.ts";
import { ownMembership, stopService } from "../../host/service-control.ts";
import { MusterError } from "../../model/errors.ts";
import { isCoreRole, roleLabel, userOfDisk } from "../../model/roles/core-roles.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { until } from "../common.ts";
import { connect } from "../connect.ts";
import { requireRoot, directoryOf } from "../local-host.ts";
import { data, json, list, printNote } from "../output.ts";

const OFFLINE_LIMIT_MS = 120_000;
const EVICTED_LIMIT_MS = 60_000;
const STOP_LIMIT_MS = 120_000;

interface DestroyOptions {
  readonly directory?: string;
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/**
 * The end of a cluster (Windows: creating a cluster): its roles go offline, the other nodes are evicted, this one
 * forgets it.
 */
export function destroyCommand(cluster: Program): void {
  cluster
    .command("destroy")
    .description("delete the cluster that this machine is a node of")
    .option("--force", "also stop and delete any roles")
    .option("--dry-run", "show what would happen, change nothing")
    .option("--json", "print JSON")
    .option("--directory <dir>", "the state directory of this machine")
    .action(async (options: DestroyOptions) => {
      requireRoot("Destroying a cluster");
      const directory = directoryOf(options);
      const { host, clusterName } = ownMembership(directory);
      const client = await connect({ directory });
      const roles = (await client.ask("role list")).map((group) => group.name);
      const others = (await client.ask("node list")).filter((node) => node.name !== host.node);
      const hasDisks = (await client.ask("disk list")).some((disk) => userOfDisk(disk) === null);
      const own = [...roles.filter((name) => !isCoreRole(name)), ...(hasDisks ? [roleLabel(AVAILABLE_STORAGE)] : [])];
      if (own.length > 0 && options.force !== true && options.dryRun !== true)
        throw new MusterError("MUSTER_CLUSTER_HAS_ROLES", { cluster: clusterName, roles: own.join(", ") });
      const down = others.filter((node) => node.state === "Down").map((node) => node.name);
      const plan = {
        cluster: clusterName,
        offline: roles,
        evicted: others.map((node) => node.name),
        last: host.node,
        unreachable: down,
      };
      if (options.dryRun === true) {
        if (options.json === true) json(plan);
        else
          data(
            `Roles that would be taken offline and deleted: ${list(roles)}.\nNodes that would be evicted: ` +
              `${list(plan.evicted)}; last this one, ${host.node}.`,
          );
        return;
      }
      await takeOffline(client, roles);
      for (const node of others) await client.run("node remove", { node: node.name, force: true, keepKeys: true });
      await untilGone(client, others.filter((node) => node.state !== "Down").length, others.length);
      await stopService(directory, STOP_LIMIT_MS);
      await forgetOwnMembership(directory, printNote);
      if (options.json === true) json(plan);
      printNote(`Cluster ${clusterName} has been deleted.`);
      if (down.length > 0)
        printNote(
          `These nodes were down and still have the old configuration: ${list(down)}. On each, run: muster node ` +
            `reset --force`,
        );
    });
}

async function takeOffline(client: ClusterClient, roles: readonly string[]): Promise<void> {
  for (const role of roles) await client.run("role stop", { group: role });
  await until(
    () => client.ask("role list"),
    (groups) => groups.every((group) => group.state === "Offline" || group.state === "Failed"),
    OFFLINE_LIMIT_MS,
  );
}

/** Evicted nodes go by themselves; when they are gone this one is the last. */
async function untilGone(client: ClusterClient, running: number, all: number): Promise<void> {
  if (all === 0 || running === 0) return;
  await until(
    () => client.ask("node list"),
    (nodes) => nodes.length === 1,
    EVICTED_LIMIT_MS,
  );
}
