import type { Command as Program } from "commander";
import { MusterError } from "../../../model/errors.ts";
import { addressBytes, addressText } from "../../../model/networks/addresses.ts";
import { parseSubnet } from "../../../model/networks/subnets.ts";
import { given, listOf, wholeNumber, wordOf, yesOrNo } from "../../../model/parsing/option-values.ts";
import type { Mismatch } from "../../../nlb/core/consistency.ts";
import { differences } from "../../../nlb/core/document.ts";
import type { HostParameters } from "../../../nlb/core/parameters.ts";
import type { HostView, NlbStatus } from "../../../nlb/host/facade.ts";
import type { BalancedHost } from "../../../nlb/host/files.ts";
import { print } from "../../common.ts";
import { list, table, printNote } from "../../output.ts";
import { ask, asksNlb, changesNlb, hostOf, hostQuery, nameOf, send } from "./common.ts";
import type { NlbChangeOptions, NlbOptions } from "./common.ts";
import { hostText, hostsTable } from "./texts.ts";

interface HostSetOptions extends NlbChangeOptions {
  readonly id?: string;
  readonly name?: string;
  readonly dedicated?: string;
  readonly engine?: string;
  readonly initialState?: string;
  readonly retainSuspended?: string;
}

const ENGINES = ["auto", "nftables", "xdp"] as const;
const INITIAL_STATES = ["started", "stopped", "suspended"] as const;
const HOST_HELP = "ID or name; default: this host";

/** `nlb host list`, `show`, `set` and `sync`: any host can be asked about any other. */
export function hostCommands(host: Program): void {
  asksNlb(host.command("list").description("list hosts and their states")).action(listHosts);
  asksNlb(
    host
      .command("show")
      .argument("[host...]", "IDs or names; default: this host")
      .description("show the state and parameters of hosts"),
  ).action(showHosts);
  changesNlb(host.command("set").argument("[host]", HOST_HELP).description("change the parameters of a host"))
    .option("--id <number>", "1 to 64; the host with the lowest ID is the default host")
    .option("--name <name>", "its name")
    .option(
      "--dedicated <addresses>",
      "addresses of the host alone, which are never balanced: all of them, comma-separated; none; +ADDRESS adds one, " +
        "-ADDRESS removes one",
    )
    .option("--engine <engine>", `what filters packets: ${ENGINES.join(", ")}. No connection breaks`)
    .option("--initial-state <state>", `what the host does when it comes up: ${INITIAL_STATES.join(", ")}`)
    .option("--retain-suspended <yes|no>", "yes: a host that went down suspended comes back suspended")
    .action(setHost);
  changesNlb(
    host
      .command("sync")
      .argument("[host]", HOST_HELP)
      .description("copy the parameters of the cluster to a host that differs"),
  )
    .option("--from <host>", "ID or name; default: a host that serves")
    .action(syncHost);
  asksNlb(host.command("dedicated", { hidden: true }).description("dedicated addresses of this host")).action(
    async (options: NlbOptions) => {
      const { dedicatedAddresses } = (await ask<BalancedHost>(options, "configuration")).host;
      print(
        options,
        dedicatedAddresses,
        () => dedicatedAddresses.join("\n") || "None is set, so the addresses of the adapter are used.",
      );
    },
  );
}

async function listHosts(options: NlbOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  print(
    options,
    status.hosts,
    () => hostsTable(status),
    () => status.hosts.map(nameOf),
  );
}

async function showHosts(args: readonly string[], options: NlbOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const wanted = args.length === 0 ? [String(status.self)] : listOf(args);
  const found: (HostView & Pick<BalancedHost, "adapter" | "engine"> & { readonly parameters: HostParameters })[] = [];
  for (const text of wanted) {
    const view = hostOf(text, status);
    const { adapter, engine, host } = await ask<BalancedHost>(options, "configuration", hostQuery(view.id, status));
    found.push({ ...view, adapter, engine, parameters: host });
  }
  print(
    options,
    found.length === 1 ? found[0] : found,
    () => found.map((one) => hostText(one.parameters, one)).join("\n\n"),
    () => found.map(nameOf),
  );
}

async function setHost(text: string | undefined, options: HostSetOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const host = hostOf(text ?? String(status.self), status);
  const query = hostQuery(host.id, status);
  const { id, name, dedicated, engine, initialState, retainSuspended } = options;
  const { host: before } = await ask<BalancedHost>(options, "configuration", query);
  const change = given({
    id: id === undefined ? undefined : wholeNumber(id, "--id", 1, 64),
    name,
    dedicatedAddresses: dedicated === undefined ? undefined : dedicatedAfter(before.dedicatedAddresses, dedicated),
    engine: engine === undefined ? undefined : wordOf(engine, "--engine", ENGINES),
    initialState: initialState === undefined ? undefined : wordOf(initialState, "--initial-state", INITIAL_STATES),
    retainsSuspended: retainSuspended === undefined ? undefined : yesOrNo(retainSuspended, "--retain-suspended"),
  });
  const after = await send<HostParameters>(options, "PATCH", "host", change, query);
  print(
    options,
    after,
    () => hostText(after),
    () => [after.name],
  );
  printNote(options.dryRun === true ? "Nothing was changed." : `The parameters of host ${after.name} were changed.`);
  if (options.json !== true) for (const line of differences(before, after)) printNote(`  ${line}`);
}

/**
 * `A,B` is all of them, `+A` one more, `-A` one less. @throws MusterError when one to remove is not set, or when it is
 * not an address
 */
export function dedicatedAfter(before: readonly string[], text: string): readonly string[] {
  const args = text.toLowerCase() === "none" ? [] : listOf([text]);
  const isRelative = args.length > 0 && args.every((word) => /^[+-]/.test(word));
  if (!isRelative) return args.map(plainAddress);
  return args.reduce<readonly string[]>((addresses, word) => {
    const address = plainAddress(word.slice(1));
    if (word.startsWith("+")) return [...addresses, address];
    if (!addresses.includes(address))
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "--dedicated",
        problem: `${address} is not set. Dedicated addresses: ${list(addresses)}`,
      });
    return addresses.filter((other) => other !== address);
  }, before);
}

/** The length that people write beside an address is left out. @throws MusterError when it is not an address */
export function plainAddress(text: string): string {
  return addressText(addressBytes(parseSubnet(text)?.address ?? text, "address"));
}

async function syncHost(
  text: string | undefined,
  options: NlbChangeOptions & { readonly from?: string },
): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const host = hostOf(text ?? String(status.self), status);
  const from = options.from === undefined ? null : hostOf(options.from, status).id;
  const outcome = await send<{ readonly from: number; readonly mismatches: readonly Mismatch[] }>(
    options,
    "POST",
    "sync",
    { from },
    hostQuery(host.id, status),
  );
  print(
    options,
    outcome,
    () =>
      outcome.mismatches.length === 0
        ? `Host ${host.id} does not differ from host ${outcome.from}.`
        : table(
            ["FIELD", `HOST ${host.id}`, `HOST ${outcome.from}`],
            outcome.mismatches.map(({ field, here, there }) => [field, here, there]),
          ),
    () => [nameOf(host)],
  );
  printNote(
    options.dryRun === true ? "Nothing was changed." : `Host ${host.id} has the parameters of host ${outcome.from}.`,
  );
}
