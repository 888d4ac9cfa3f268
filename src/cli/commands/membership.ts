import type { Command as Program } from "commander";
import { ClusterClient } from "../../client/cluster-client.ts";
import { forgetOwnMembership } from "../../host/create.ts";
import { joinCluster } from "../../host/join.ts";
import type { JoinOptions } from "../../host/join.ts";
import { ownMembership, startService, stopService } from "../../host/service-control.ts";
import { ownName } from "../../host/settings.ts";
import { MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { pollUntil } from "../../platform/clock.ts";
import { asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect, endpointsOf } from "../connect.ts";
import { addressesOf, becomingMember, changingHost, leftOutNotes } from "../host-options.ts";
import type { HostChangeOptions, MemberOptions } from "../host-options.ts";
import { showHostPlan } from "../host-plan.ts";
import { directoryOf, requireRoot } from "../local-host.ts";
import { json, printNote } from "../output.ts";
import { joinOverSsh, reaching } from "../over-ssh.ts";
import type { SshOptions } from "../over-ssh.ts";
import { procedureCommands } from "../procedures.ts";
import { readSecret } from "../secrets.ts";
import { printingToken } from "../tokens.ts";
import { planClean, planJoin } from "./host-plans.ts";

const UP_POLL_MS = 100;
const UP_ANSWER_MS = 5_000;
const UP_LIMIT_MS = 30_000;
const STOP_LIMIT_MS = 1_500_000;

interface AddOptions extends CommonOptions, SshOptions {
  readonly dryRun?: boolean;
}

/** How machines become nodes, and how they stop being ones. */
export function membershipCommands(node: Program): void {
  procedureCommands(node, {
    "node token": printingToken(
      (until) =>
        `Valid once, until ${new Date(until).toISOString()}. On the machine that joins, run: muster node join TOKEN`,
    ),
  });
  becomingMember(
    node
      .command("join")
      .argument("<token>", "from 'muster node token' on a node of the cluster; - is read from the standard input")
      .description("make this machine a node of a cluster"),
  ).action(join);
  reaching(
    asking(
      node
        .command("add")
        .argument("<machine>", "its ssh destination")
        .description("add a machine to the cluster over ssh"),
    ),
  )
    .option("--dry-run", "show what would happen, change nothing")
    .action(add);
  changingHost(node.command("reset").description("delete this machine's membership; its service must be stopped"))
    .option("--force", "even if the node has not been removed from the cluster")
    .action(reset);
}

async function join(word: string, options: MemberOptions): Promise<void> {
  requireRoot("Joining a cluster");
  const directory = directoryOf(options);
  const links = addressesOf(options);
  const notes = leftOutNotes(links);
  const joining: JoinOptions = {
    directory,
    token: word === "-" ? readSecret("-", "token") : word,
    node: options.node ?? ownName(),
    addresses: links.addresses,
    onNotice: printNote,
  };
  if (options.dryRun === true) return showHostPlan(await planJoin(joining, options.start, notes), options);
  for (const note of notes) printNote(note);
  const { clusterName, clusterId, host } = await joinCluster(joining);
  if (options.start) await startService(directory, undefined);
  const next = options.start ? await untilUp(directory, host!.node) : " Start its service: muster node start";
  if (options.json) json({ cluster: clusterName, clusterId, node: host?.node });
  printNote(`This machine is now node ${host?.node} of cluster ${clusterName}.${next}`);
}

/**
 * The next command of a script usually needs the new node, which first has to copy the cluster's database.
 *
 * @returns a sentence with a leading space; "" = the node is up
 */
async function untilUp(directory: string, node: string): Promise<string> {
  const client = new ClusterClient(endpointsOf({ directory })[0]!);
  const isUp = async (): Promise<boolean> => {
    const view = await client.ask("node show", node, { timeoutMs: UP_ANSWER_MS }).catch(() => null);
    return view?.known === null && ["Up", "Paused"].includes(view.state);
  };
  return (await pollUntil(isUp, { everyMs: UP_POLL_MS, limitMs: UP_LIMIT_MS }))
    ? ""
    : " It is not up yet. See why: muster status";
}

async function add(host: string, options: AddOptions): Promise<void> {
  if (options.dryRun === true) {
    const { name } = await (await connect(options)).ask("cluster show");
    return showHostPlan(
      {
        facts: { cluster: name, machine: host },
        steps: [`A token would be created, and ${host} would run this over ssh: muster node join TOKEN`],
        notes: ["The machine checks the rest when it joins. On it: muster node join TOKEN --dry-run"],
      },
      options,
    );
  }
  const { token } = await (await connect(options)).procedure("node token", {});
  joinOverSsh({ host, token, args: ["node", "join", "-"], byHand: "muster node join TOKEN" }, options);
}

async function reset(options: HostChangeOptions & { readonly force?: boolean }): Promise<void> {
  requireRoot("Resetting a node");
  const directory = directoryOf(options);
  if (options.dryRun === true) return showHostPlan(await planClean(directory, options.force === true), options);
  const { host, clusterName } = ownMembership(directory);
  if (options.force !== true)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--force",
      problem:
        `this machine is node ${host.node} of ${clusterName}. Remove it there: ${muster`node remove ${host.node}`}. ` +
        "That resets it as well. If it was removed while this machine was off: muster node reset --force",
    });
  await stopService(directory, STOP_LIMIT_MS);
  await forgetOwnMembership(directory, printNote);
  // This command was called "clean" in former releases, and scripts still read the field `cleaned`.
  if (options.json) json({ reset: true, cleaned: true });
  else printNote("This machine is no longer a node.");
}
