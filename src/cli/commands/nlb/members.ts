import type { Command as Program } from "commander";
import { createBalancingCluster, joinBalancingCluster, startHost } from "../../../host/balanced-host.ts";
import type { NewHost } from "../../../host/balanced-host.ts";
import { ownName } from "../../../host/settings.ts";
import { MusterError } from "../../../model/errors.ts";
import { maskOf, parseSubnet, refuseReservedAddress } from "../../../model/networks/subnets.ts";
import { listOf, timeIn, wholeNumber, wordOf } from "../../../model/parsing/option-values.ts";
import { DEFAULT_RULE, HEARTBEAT_PROFILES } from "../../../nlb/core/parameters.ts";
import type { ClusterParameters } from "../../../nlb/core/parameters.ts";
import { NLB_API_PORT, NLB_HEARTBEAT_PORT } from "../../../nlb/host/files.ts";
import type { BalancedHost } from "../../../nlb/host/files.ts";
import { print } from "../../common.ts";
import { showHostPlan } from "../../host-plan.ts";
import { requireRoot } from "../../local-host.ts";
import { printNote } from "../../output.ts";
import { readSecret } from "../../secrets.ts";
import { asksNlb, changesNlb, send } from "./common.ts";
import type { NlbChangeOptions, NlbOptions } from "./common.ts";
import { planCreate, planJoin } from "./host-plans.ts";
import { MODE_HELP, modeOf } from "./settings.ts";

/** Options for a machine that becomes a host. */
export interface NewHostOptions extends NlbChangeOptions {
  readonly adapter: string;
  readonly id?: string;
  readonly name?: string;
  readonly dedicated?: readonly string[];
  readonly start: boolean;
}

interface CreateOptions extends NewHostOptions {
  readonly address: readonly string[];
  readonly fullName: string;
  readonly mode: string;
  readonly profile: string;
  readonly rules: boolean;
}

export interface IssuedToken {
  readonly token: string;
  readonly expiresAtWallMs: number;
}

const MINUTE_MS = 60_000;
const VALID_DEFAULT = "60m";
const VALID_MAX_MINUTES = 43_200;
const HOST_ID_MAX = 64;
const PROFILES = ["default", "classic"] as const;
const TO_START = " Start it: muster nlb host start";

/** How machines become hosts: `nlb create`, `nlb token`, `nlb join`. */
export function memberCommands(nlb: Program): void {
  newHost(nlb.command("create").description("create a load balancing cluster with this machine as its first host"))
    .requiredOption(
      "--address <addresses...>",
      "virtual addresses, ADDRESS/LENGTH; the first one identifies the cluster",
    )
    .option("--full-name <name>", "full Internet name of the cluster", "cluster.local")
    .option("--mode <mode>", `${MODE_HELP} (as Windows does it)`, "unicast")
    .option("--profile <profile>", "default: heartbeats every 100 ms; classic: every second, as in Windows", "default")
    .option("--no-rules", "without the rule that shares everything between all hosts")
    .action(create);
  newHost(
    nlb
      .command("join")
      .argument("<token>", "from 'muster nlb token' on a host of the cluster; - is read from the standard input")
      .description("make this machine a host of a load balancing cluster"),
  ).action(join);
  asksNlb(nlb.command("token").description("create a single-use token for joining the cluster"))
    .option("--valid <time>", "how long it is valid: 30m, 2h", VALID_DEFAULT)
    .action(async (options: NlbOptions & { readonly valid: string }) => {
      const issued = await issueToken(options, options.valid);
      print(options, issued, () => issued.token);
      printNote(
        `Valid once, until ${new Date(issued.expiresAtWallMs).toISOString()}. On the machine that joins, run: ` +
          "muster nlb join TOKEN --adapter NAME",
      );
    });
}

export function newHost(command: Program): Program {
  return changesNlb(command)
    .requiredOption("--adapter <name>", "the network adapter; all hosts are on one network")
    .option("--id <number>", "ID of the host, 1 to 64; the lowest is the default host. Default: the first that is free")
    .option("--name <name>", "name of the host; default: that of the machine")
    .option("--dedicated <addresses...>", "addresses of the host alone, comma-separated; default: those of the adapter")
    .option("--no-start", "do not start it yet");
}

export function issueToken(options: NlbOptions, valid = VALID_DEFAULT): Promise<IssuedToken> {
  const validMs = timeIn(MINUTE_MS, valid, "--valid", 1, VALID_MAX_MINUTES) * MINUTE_MS;
  return send<IssuedToken>({ ...options, dryRun: false }, "POST", "tokens", { validMs });
}

async function create(options: CreateOptions): Promise<void> {
  requireRoot("Creating a load balancing cluster");
  const cluster = newCluster(options);
  const host = newHostOf(options);
  const ports = { apiPort: NLB_API_PORT, heartbeatPort: NLB_HEARTBEAT_PORT };
  if (options.dryRun === true) return showHostPlan(planCreate(host, cluster, ports, options), options);
  const file = await createBalancingCluster(host, cluster, ports);
  await begin(file, options);
  const { name, primaryAddress } = file.cluster;
  printNote(
    `Load balancing cluster ${name} was created at ${primaryAddress}. This machine is host ${file.host.id}.` +
      `${options.start ? "" : TO_START}\n` +
      "To add a host, run here: muster nlb token. Then on the other machine: muster nlb join TOKEN --adapter NAME",
  );
}

async function join(word: string, options: NewHostOptions): Promise<void> {
  requireRoot("Joining a load balancing cluster");
  const token = word === "-" ? readSecret("-", "token") : word;
  const host = newHostOf(options);
  if (options.dryRun === true) return showHostPlan(await planJoin(host, token, options.start), options);
  const file = await joinBalancingCluster(host, token);
  await begin(file, options);
  printNote(
    `This machine is host ${file.host.id} of load balancing cluster ${file.cluster.name}.` +
      (options.start ? " It takes its share within about a second." : TO_START),
  );
}

async function begin({ clusterId, host, cluster }: BalancedHost, options: NewHostOptions): Promise<void> {
  if (options.start) await startHost(options.directory);
  if (options.json === true || options.output === "name")
    print(
      options,
      { clusterId, host: host.id, cluster },
      () => "",
      () => [host.name],
    );
}

/** @throws MusterError that names the option */
function newCluster({ address, fullName, mode, profile, rules }: CreateOptions): ClusterParameters {
  const [primary, ...others] = listOf(address).map((text) => {
    const subnet = parseSubnet(text);
    if (subnet === null)
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "--address",
        problem: `'${text}' is not ADDRESS/LENGTH, such as 192.0.2.10/24`,
      });
    refuseReservedAddress(subnet.address, subnet.length, "--address");
    return subnet;
  });
  if (primary === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "--address", problem: "write ADDRESS/LENGTH" });
  return {
    primaryAddress: primary.address,
    subnetMask: primary.version === 4 ? maskOf(primary.length) : null,
    name: fullName,
    additionalAddresses: others.map((one) => one.address),
    operationMode: modeOf(mode),
    ...HEARTBEAT_PROFILES[wordOf(profile, "--profile", PROFILES)],
    filtersIcmp: false,
    rules: rules ? [DEFAULT_RULE] : [],
  };
}

function newHostOf({ directory, adapter, name, id, dedicated }: NewHostOptions): NewHost {
  return {
    directory,
    adapter,
    name: name ?? ownName(),
    id: id === undefined ? null : wholeNumber(id, "--id", 1, HOST_ID_MAX),
    dedicatedAddresses: listOf(dedicated ?? []),
  };
}
