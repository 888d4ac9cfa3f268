import type { Command as Program } from "commander";
import { wholeNumber } from "../../../model/parsing/option-values.ts";
import { duration } from "../../../model/text/durations.ts";
import { ruleKey } from "../../../nlb/core/parameters.ts";
import type { AffinityList, HostConnections, NlbStatus, StayingClient } from "../../../nlb/host/facade.ts";
import { print } from "../../common.ts";
import { table, printNote } from "../../output.ts";
import { ask, asksNlb, hostOf, hostQuery, ruleOf } from "./common.ts";
import type { NlbOptions } from "./common.ts";

interface LimitedOptions extends NlbOptions {
  readonly limit: string;
}

interface ConnectionOptions extends LimitedOptions {
  readonly list?: boolean;
  readonly rule?: string;
}

const LIMIT_DEFAULT = "100";
const LIMIT_MAX = 10_000;

/** Long listings: connections, and clients that extended affinity keeps on their host. */
export function nlbListingCommands(nlb: Program): void {
  limited(nlb.command("connections").description("count or list the open TCP connections of each rule and host"))
    .option("--list", "list each connection")
    .option("--rule <rule>", "of one rule: its key, or a port that it covers")
    .action(connections);
  const affinity = nlb
    .command("affinity")
    .description("extended affinity: clients that stay with a host after their last connection");
  limited(
    affinity.command("list").description("list clients that stay with a host, and those that it leaves to others"),
  )
    .option("--host <host>", "ID or name; default: this host")
    .action(clients);
}

async function connections(options: ConnectionOptions): Promise<void> {
  const { cluster } = await ask<NlbStatus>(options, "status");
  const rule = options.rule === undefined ? undefined : ruleKey(ruleOf(options.rule, cluster.rules));
  const limit = options.list === true ? limitOf(options) : 0;
  const found = await ask<readonly HostConnections[]>(options, "connections", { limit: String(limit), rule });
  print(options, found, () => (options.list === true ? listText(found) : countsText(found, rule)));
  for (const { host, problem } of found) if (problem !== null) printNote(`Host ${host} could not be asked: ${problem}`);
}

async function clients(options: LimitedOptions & { readonly host?: string }): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const host = hostQuery(options.host === undefined ? status.self : hostOf(options.host, status).id, status);
  const found = await ask<AffinityList>(options, "affinity/list", { ...host, limit: String(limitOf(options)) });
  print(
    options,
    found,
    () => affinityText(found),
    () => found.staying.map(({ client }) => client),
  );
}

function limited(command: Program): Program {
  return asksNlb(command).option(
    "-n, --limit <count>",
    `maximum entries per host, up to ${LIMIT_MAX}; the rest are only counted`,
    LIMIT_DEFAULT,
  );
}

function limitOf({ limit }: LimitedOptions): number {
  return wholeNumber(limit, "--limit", 1, LIMIT_MAX);
}

function countsText(found: readonly HostConnections[], rule: string | undefined): string {
  const rows = found.flatMap(({ host, list }) =>
    Object.entries(list?.open ?? {})
      .filter(([key]) => rule === undefined || key === rule)
      .map(([key, open]) => [ruleText(key), String(host), String(open)]),
  );
  const counted = found.flatMap(({ host, list }) =>
    list === null ? [] : [`Counted on host ${host}: ${list.counted}.`],
  );
  return [
    table(
      ["RULE", "HOST", "OPEN"],
      rows.sort((a, b) => (a[0]! < b[0]! ? -1 : a[0]! > b[0]! ? 1 : Number(a[1]) - Number(b[1]))),
    ),
    "",
    ...counted,
  ].join("\n");
}

function listText(found: readonly HostConnections[]): string {
  const rows = found.flatMap(({ host, list }) =>
    (list?.connections ?? []).map(({ rule, client, clientPort, address, port, forwardedTo }) => [
      String(host),
      ruleText(rule),
      place(client, clientPort),
      place(address, port),
      forwardedTo === null ? "" : `forwarded to ${forwardedTo}`,
    ]),
  );
  const left = found.flatMap(({ host, list }) =>
    list === null || list.leftOut === 0 ? [] : [`${list.leftOut} more on host ${host}.`],
  );
  return [table(["HOST", "RULE", "CLIENT", "TO", ""], rows), ...left].join("\n");
}

function affinityText({ host, staying, stayingLeftOut, away, awayLeftOut }: AffinityList): string {
  const rows = (clients: readonly StayingClient[]): string =>
    clients.length === 0
      ? "  none"
      : table(
          ["RULE", "CLIENT", "HOST", "STAYS FOR"],
          clients.map((one) => [one.rule, one.client, String(one.host), duration(one.leftMs)]),
        );
  const more = (count: number): string[] => (count === 0 ? [] : [`${count} more.`]);
  return [
    `Clients that stay with host ${host}:`,
    rows(staying),
    ...more(stayingLeftOut),
    "",
    `Clients that host ${host} leaves to others, whichever host owns their bucket:`,
    rows(away),
    ...more(awayLeftOut),
  ].join("\n");
}

/** Connections that match no rule are counted too. */
function ruleText(key: string): string {
  return key === "default" ? "(no rule)" : key;
}

function place(address: string, port: number): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}
