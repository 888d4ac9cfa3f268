import type { Command as Program } from "commander";
import { stateWord } from "../../client/where.ts";
import { networkProperties } from "../../model/properties.ts";
import { writeValue } from "../../model/properties/text.ts";
import type { NetworkInterfaceView, NetworkView } from "../../model/views.ts";
import { declaredCommands } from "../declared.ts";
import { headline, listCommand, nextLine, showCommand } from "../list-show.ts";
import { list, table } from "../output.ts";

/** The networks between the nodes, and the nodes' adapters on them. */
export function networkCommands(program: Program): void {
  const network = program.command("network").description("the networks between the nodes");
  listCommand(network, "network", "all networks", {
    NETWORK: (one) => one.name,
    STATE: stateWord,
    SUBNETS: (one) => list(one.prefixes),
    LINK: (one) => (one.isLink ? "yes" : "no"),
    "USED BY": usedBy,
    METRIC: metricText,
    WHY: (one) => one.reason.text,
  });
  showCommand(network, "network", "a network, and the adapters on it", async (one, client) =>
    networkText(
      one,
      (await client.ask("interface list")).filter(({ name }) => one.interfaces.includes(name)),
    ),
  );
  declaredCommands(network);
  const adapter = program.command("interface").description("the adapters of the nodes");
  listCommand(adapter, "interface", "the adapters of all nodes", {
    INTERFACE: (one) => one.name,
    NETWORK: (one) => one.network,
    STATE: stateWord,
    ADDRESSES: (one) => list(one.addresses),
    WHY: (one) => one.reason.text,
  });
}

function networkText(one: NetworkView, adapters: readonly NetworkInterfaceView[]): string {
  const rows = adapters.map((own) => [own.name, stateWord(own), list(own.addresses), own.reason.text]);
  const description = String(one.properties["Description"] ?? "");
  return [
    headline(one),
    `Subnets: ${list(one.prefixes)}`,
    `Used by: ${usedBy(one)}; metric ${metricText(one)}`,
    ...(one.isLink ? ["It carries cluster traffic."] : []),
    `Storage traffic: ${protectionText(one)}`,
    ...(description === "" ? [] : [`Description: ${description}`]),
    `\n${table(["INTERFACE", "STATE", "ADDRESSES", "WHY"], rows)}`,
    ...nextLine(one.reason),
  ].join("\n");
}

function protectionText({ protection, properties }: NetworkView): string {
  if (protection === "tunnel") return "encrypted";
  if (protection === "switching") return "not encrypted, until the tunnels of all nodes have worked";
  if (properties["Private"] === 1) return "not encrypted, because it is private";
  return "not encrypted, until the cluster's level is raised";
}

function usedBy(one: NetworkView): string {
  return writeValue(
    one.properties["Role"]!,
    networkProperties.find(({ name }) => name === "Role"),
  );
}

function metricText(one: NetworkView): string {
  return `${String(one.properties["Metric"])}${one.properties["AutoMetric"] === 1 ? "" : " (set)"}`;
}
