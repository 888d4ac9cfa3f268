import type { Command as Program } from "commander";
import { listOf } from "../../../model/parsing/option-values.ts";
import { clusterHardware } from "../../../nlb/core/hardware-address.ts";
import type { ClusterParameters, HostId } from "../../../nlb/core/parameters.ts";
import { ruleKey, virtualAddresses } from "../../../nlb/core/parameters.ts";
import type { BalancedHost } from "../../../nlb/host/files.ts";
import { print, printing } from "../../common.ts";
import type { CommonOptions } from "../../common.ts";
import { list, table } from "../../output.ts";
import { changeCluster } from "./cluster-changes.ts";
import { ask, asksNlb, changesNlb } from "./common.ts";
import type { NlbChangeOptions, NlbOptions } from "./common.ts";
import { plainAddress } from "./hosts.ts";

interface AddressView {
  readonly address: string;
  readonly isPrimary: boolean;
  readonly hardwareAddress: string;
  readonly rules: readonly string[];
}

/** `nlb address …`: virtual addresses, equal on all hosts. */
export function addressCommands(nlb: Program): void {
  const address = nlb.command("address").description("virtual addresses: those that the hosts share");
  asksNlb(address.command("list").description("list virtual addresses and their own rules")).action(
    async (options: NlbOptions) => {
      const { cluster, host } = await ask<BalancedHost>(options, "configuration");
      const found = addressViews(cluster, host.id);
      print(
        options,
        found,
        () => addressTable(found),
        () => found.map((one) => one.address),
      );
    },
  );
  changesNlb(
    address
      .command("add")
      .argument("<address...>", "ADDRESS, or ADDRESS/LENGTH")
      .description("add addresses on all hosts; rules for all addresses apply to them"),
  ).action((args: readonly string[], options: NlbChangeOptions) => {
    const addresses = listOf(args).map(plainAddress);
    const changes = addresses.map((one) => [one, { kind: "addAddress", address: one }] as const);
    return changeCluster(options, changes, `Added: ${list(addresses)}.`);
  });
  changesNlb(
    address
      .command("remove")
      .argument("<address...>", "additional ones")
      .description("remove addresses from all hosts; connections to them are dropped"),
  ).action((args: readonly string[], options: NlbChangeOptions) => {
    const addresses = listOf(args).map(plainAddress);
    const changes = addresses.map((one) => [one, { kind: "removeAddress", address: one }] as const);
    return changeCluster(options, changes, `Removed: ${list(addresses)}.`);
  });
  changesNlb(
    address
      .command("set")
      .argument("<address>", "an additional one")
      .description("replace an address on all hosts, also in rules; connections to it are dropped"),
  )
    .requiredOption("--to <address>", "the new address")
    .action((text: string, options: NlbChangeOptions & { readonly to: string }) => {
      const former = plainAddress(text);
      const to = plainAddress(options.to);
      const change = { kind: "replaceAddress", address: former, to } as const;
      return changeCluster(options, [[to, change]], `${former} was replaced by ${to}.`);
    });
  printing(
    nlb
      .command("ip2mac")
      .argument("<address>", "a primary address")
      .description("show the hardware addresses of a cluster with this address, in each mode"),
  ).action((text: string, options: CommonOptions) => {
    const modes = ["unicast", "multicast", "igmpMulticast"] as const;
    const found = Object.fromEntries(modes.map((mode) => [mode, clusterHardware(text, mode, 1).hardwareAddress]));
    print(
      options,
      found,
      () => modes.map((mode) => `${mode.padEnd(14)} ${found[mode]}`).join("\n"),
      () => Object.values(found),
    );
  });
}

function addressViews(cluster: ClusterParameters, host: HostId): readonly AddressView[] {
  // One for all: it follows from the primary address.
  const { hardwareAddress } = clusterHardware(cluster.primaryAddress, cluster.operationMode, host);
  return virtualAddresses(cluster).map((address) => ({
    address,
    isPrimary: address === cluster.primaryAddress,
    hardwareAddress,
    rules: cluster.rules.filter(({ virtualAddress }) => virtualAddress === address).map(ruleKey),
  }));
}

function addressTable(found: readonly AddressView[]): string {
  const rows = found.map(({ address, isPrimary, hardwareAddress, rules }) => [
    address,
    isPrimary ? "primary" : "additional",
    hardwareAddress,
    list(rules),
  ]);
  return table(["ADDRESS", "KIND", "HARDWARE ADDRESS", "RULES OF ITS OWN"], rows);
}
