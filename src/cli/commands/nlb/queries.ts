import { setTimeout as sleep } from "node:timers/promises";
import type { Command as Program } from "commander";
import { MusterError } from "../../../model/errors.ts";
import { wholeNumber } from "../../../model/parsing/option-values.ts";
import type { Answer } from "../../../nlb/core/explain.ts";
import { ruleKey } from "../../../nlb/core/parameters.ts";
import type { Explanation, NlbEvent, NlbStatus } from "../../../nlb/host/facade.ts";
import type { BalancedHost } from "../../../nlb/host/files.ts";
import { isServing, nlbHealth } from "../../../nlb/host/health.ts";
import { checkOption, print } from "../../common.ts";
import { exitAsChecked, LEVEL_LABELS, printForNagios } from "../../health.ts";
import type { CheckLevel } from "../../health.ts";
import { pluginResult } from "../../nagios.ts";
import { data, json } from "../../output.ts";
import { printLink } from "../console.ts";
import { ask, asksNlb, consoleLink, hostOf, hostQuery, isHost, nameOf, ruleOf, watch } from "./common.ts";
import type { NlbOptions } from "./common.ts";
import { clusterText, eventText, hostText, statusText } from "./texts.ts";

interface EventOptions extends NlbOptions {
  readonly host?: string;
  readonly limit: string;
  readonly utc?: boolean;
  readonly follow?: boolean;
}

const EVENTS_MAX = 10_000;
const FOLLOW_EVERY_MS = 1_000;

/** How the cluster is, and why. */
export function nlbQueryCommands(nlb: Program): void {
  asksNlb(nlb.command("status").description("show hosts, rules, load shares and problems"))
    .addOption(checkOption())
    .action(async (options: NlbOptions & { readonly check?: CheckLevel }) => {
      const status = await ask<NlbStatus>(options, "status");
      const health = nlbHealth(status);
      if (options.check === "nagios") {
        const summary = `Load balancing cluster ${status.cluster.name} ${LEVEL_LABELS[health.level]}.`;
        const serving = ["hosts_serving", status.hosts.filter(isServing).length, status.hosts.length] as const;
        return printForNagios(pluginResult(health, summary, [serving]), options.json, { ...status, health });
      }
      print(
        options,
        { ...status, health },
        () => statusText(status),
        () => status.hosts.map(nameOf),
      );
      exitAsChecked(options.check, health.level);
    });
  asksNlb(
    nlb.command("console").description("print a link that opens the console of this host in a browser, logged in"),
  ).action(async (options: NlbOptions) => printLink(options, await consoleLink(options)));
  asksNlb(nlb.command("show").description("show the parameters of the cluster and of this host")).action(
    async (options: NlbOptions) => {
      const { cluster, host, adapter, clusterId } = await ask<BalancedHost>(options, "configuration");
      print(
        options,
        { clusterId, adapter, cluster, host },
        () => `${clusterText(adapter, cluster)}\n${hostText(host)}`,
        () => [cluster.name],
      );
    },
  );
  asksNlb(
    nlb
      .command("who")
      .argument("<client>", "ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT")
      .argument("<target>", "a virtual address with its port")
      .description("show which host takes a new connection, and why"),
  )
    .option("--udp", "a datagram")
    .action(who);
  asksNlb(
    nlb
      .command("why")
      .argument("[name]", "ID or name of a host, key or port of a rule; default: this host")
      .description("explain the state of a host or rule"),
  ).action(why);
  asksNlb(nlb.command("watch").description("watch hosts, shares and connections live")).action(
    async (options: NlbOptions) => {
      for await (const item of watch<NlbEvent | NlbStatus>(options)) {
        if (options.json) data(JSON.stringify(item));
        else if ("hosts" in item) {
          if (process.stdout.isTTY) process.stdout.write("\u001b[H\u001b[2J");
          data(`${statusText(item)}\n`);
        }
      }
    },
  );
  asksNlb(nlb.command("events").description("show the events of a host since its process started"))
    .option("--host <host>", "ID or name; default: this host")
    .option("-n, --limit <count>", "number of recent events to show", "100")
    .option("-f, --follow", "follow new events")
    .option("--utc", "times in UTC")
    .action(events);
}

async function who(client: string, target: string, options: NlbOptions & { readonly udp?: boolean }): Promise<void> {
  const from = placeOf(client, "client");
  const to = placeOf(target, "target");
  if (to.port === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "target", problem: `'${target}' has no port` });
  const answer = await ask<Answer>(options, "who", {
    client: from.address,
    clientPort: from.port,
    address: to.address,
    port: to.port,
    protocol: options.udp ? "udp" : "tcp",
  });
  const first = answer.host === null ? "No host takes it." : `Host ${answer.host} takes it.`;
  print(
    options,
    answer,
    () => [first, ...answer.steps.map((step) => `  ${step}`)].join("\n"),
    () => (answer.host === null ? [] : [String(answer.host)]),
  );
}

async function why(name: string | undefined, options: NlbOptions): Promise<void> {
  const { hosts, cluster } = await ask<NlbStatus>(options, "status");
  const host = name === undefined ? undefined : hosts.find((one) => isHost(name, one));
  const isRule = name !== undefined && host === undefined;
  const reasons = await ask<readonly Explanation[]>(options, "why", {
    name: isRule ? ruleKey(ruleOf(name, cluster.rules)) : host === undefined ? undefined : String(host.id),
  });
  const line = ({ host: id, text, next }: Explanation): string =>
    `${isRule ? "" : `Host ${id}: `}${text}${next === null ? "" : `\n  ${next}`}`;
  print(options, reasons, () => reasons.map(line).join("\n"));
}

/** `192.0.2.1`, `192.0.2.1:80`, `2001:db8::1`, `[2001:db8::1]:80`. */
function placeOf(text: string, field: string): { readonly address: string; readonly port: string | undefined } {
  const match =
    /^\[([^\]]+)\](?::(\d+))?$/.exec(text) ?? /^([^:]+)(?::(\d+))?$/.exec(text) ?? /^([0-9a-fA-F:.]+)$/.exec(text);
  if (match === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem: `'${text}' is not ADDRESS:PORT` });
  return { address: match[1]!, port: match[2] };
}

async function events(options: EventOptions): Promise<void> {
  const limit = String(wholeNumber(options.limit, "--limit", 1, EVENTS_MAX));
  const host =
    options.host === undefined
      ? {}
      : await ask<NlbStatus>(options, "status").then((status) => hostQuery(hostOf(options.host!, status).id, status));
  const found = await ask<readonly NlbEvent[]>(options, "events", { limit, ...host });
  if (options.json && options.follow !== true) return json(found);
  const printLine = (event: NlbEvent): void =>
    data(
      options.json
        ? JSON.stringify(event)
        : options.output === "name"
          ? event.name
          : eventText(event, options.utc === true),
    );
  found.forEach(printLine);
  let last = found.at(-1)?.id ?? 0;
  while (options.follow === true) {
    await sleep(FOLLOW_EVERY_MS);
    const more = await ask<readonly NlbEvent[]>(options, "events", {
      after: String(last),
      limit: String(EVENTS_MAX),
      ...host,
    });
    more.forEach(printLine);
    last = more.at(-1)?.id ?? last;
  }
}
