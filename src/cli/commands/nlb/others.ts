import type { Command as Program } from "commander";
import { removeHost } from "../../../host/balanced-host.ts";
import { MusterError } from "../../../model/errors.ts";
import { listOf } from "../../../model/parsing/option-values.ts";
import type { Dismissal, HostOutcome, NlbStatus } from "../../../nlb/host/facade.ts";
import { balancedHost } from "../../../nlb/host/files.ts";
import { showHostPlan } from "../../host-plan.ts";
import { requireRoot } from "../../local-host.ts";
import { json, list, printNote } from "../../output.ts";
import { joinOverSsh, reaching, sshArguments } from "../../over-ssh.ts";
import type { SshOptions } from "../../over-ssh.ts";
import { ask, changesNlb, hostOf, isHost, nameOf, send } from "./common.ts";
import type { NlbChangeOptions } from "./common.ts";
import { planRemove } from "./host-plans.ts";
import { issueToken, newHost } from "./members.ts";
import type { NewHostOptions } from "./members.ts";

const BY_HAND = "muster nlb join TOKEN --adapter NAME";

/** `nlb host add` and `nlb host remove`: from any host, for any machine. */
export function otherHostCommands(host: Program): void {
  reaching(
    newHost(
      host
        .command("add")
        .argument("<machine...>", "their ssh destinations")
        .description("add machines over ssh; the options apply to them"),
    ),
  ).action(addHosts);
  changesNlb(
    host
      .command("remove")
      .argument("[host...]", "IDs or names; default: this host")
      .description("remove hosts from the cluster; their connections are dropped"),
  ).action(removeHosts);
}

async function addHosts(hosts: readonly string[], options: NewHostOptions & SshOptions): Promise<void> {
  if (hosts.length > 1 && (options.id ?? options.name ?? options.dedicated) !== undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--id, --name and --dedicated",
      problem: "these options describe one machine. Add the machines one at a time",
    });
  const { cluster } = await ask<NlbStatus>(options, "status");
  const args = joinArgs(options);
  if (options.dryRun === true) {
    const [host = ""] = hosts;
    const line = sshArguments(host, args, {}).slice(2).join(" ");
    const plan = {
      facts: { cluster: cluster.name, machine: host, machines: hosts, ssh: sshArguments(host, args, options) },
      steps: hosts.map((one) => `A token would be created, and ${one} would run this over ssh: ${line}`),
      notes: [`The machine checks the rest when it joins. On it: ${BY_HAND} --dry-run`],
    };
    return showHostPlan(plan, options);
  }
  for (const host of hosts) {
    const { token } = await issueToken(options);
    joinOverSsh({ host, token, args, byHand: BY_HAND }, options);
  }
}

/** Arguments for the join command on the remote machine. */
function joinArgs({ adapter, id, name, dedicated, start }: NewHostOptions): string[] {
  const option = (word: string, value: string | undefined): string[] => (value === undefined ? [] : [word, value]);
  return [
    "nlb",
    "join",
    "-",
    "--adapter",
    adapter,
    ...option("--id", id),
    ...option("--name", name),
    ...option("--dedicated", dedicated?.join(",")),
    ...(start ? [] : ["--no-start"]),
  ];
}

/** This host last: the others are contacted through it. */
async function removeHosts(args: readonly string[], options: NlbChangeOptions): Promise<void> {
  const names = listOf(args);
  const { host: own, cluster } = balancedHost(options.directory);
  const others = names.filter((name) => !isHost(name, own));
  const outcomes = others.length === 0 ? [] : await dismiss(others, options);
  if (names.length > 0 && others.length === names.length) {
    if (options.json === true) json(outcomes);
    return throwSilent(outcomes);
  }
  requireRoot("Removing this host");
  if (options.dryRun === true) return showHostPlan(await planRemove(options.directory), options);
  const ran = await removeHost(options.directory, printNote);
  if (options.json === true)
    json({
      removed: true,
      ran,
      host: own.id,
      cluster: cluster.name,
      ...(outcomes.length === 0 ? {} : { others: outcomes }),
    });
  printNote("This machine is no longer a host of a load balancing cluster. The others share what it served.");
  throwSilent(outcomes);
}

async function dismiss(names: readonly string[], options: NlbChangeOptions): Promise<readonly HostOutcome[]> {
  const status = await ask<NlbStatus>(options, "status");
  const views = names.map((name) => hostOf(name, status));
  const { hosts, silent } = await send<Dismissal>(options, "POST", "dismissal", { hosts: views.map(({ id }) => id) });
  const removed = views.filter(({ id }) => hosts.some((one) => one.host === id && one.problem === null));
  if (removed.length > 0)
    printNote(`${options.dryRun === true ? "Would be removed" : "Removed"}: ${list(removed.map(nameOf))}.`);
  if (silent.length > 0) {
    const names = list(silent.map(({ name }) => name));
    const what = options.dryRun === true ? "Would no longer be listed" : "No longer listed";
    printNote(`${what}: ${names}. A machine that comes back is still a host until it runs: muster nlb host remove`);
  }
  return hosts;
}

function throwSilent(outcomes: readonly HostOutcome[]): void {
  for (const { host, problem } of outcomes)
    if (problem !== null) throw new MusterError("MUSTER_NLB_HOST_SILENT", { host, problem });
}
