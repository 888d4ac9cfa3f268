import { readYaml } from "../../../src/cli/cluster-yaml.ts";
import { NO_FACTS } from "../../../src/core/cluster-file/facts.ts";
import { planFile } from "../../../src/core/cluster-file/plan.ts";
import { NO_SURROUNDINGS } from "../../../src/core/import/index.ts";
import { createState } from "../../../src/core/index.ts";
import { clusterFileShape } from "../../../src/model/cluster-file/declaration.ts";
import type { ClusterFile } from "../../../src/model/cluster-file/entries.ts";
import { readShape } from "../../../src/model/cluster-file/reading.ts";
import { findProperty } from "../../../src/model/commands/property-syntax.ts";
import type { ResourceTypeRecord } from "../../../src/model/objects.ts";
import { commonProperties } from "../../../src/model/properties.ts";
import { parseAgentName } from "../../../src/model/roles/agents.ts";
import { readRoleDisk } from "../../../src/model/roles/workloads.ts";
import { finish } from "../../../src/model/sliced.ts";
import type { XmlElement } from "../../../src/platform/xml/reader.ts";
import { typeOfAgent } from "../../../src/resources/ocf/metadata.ts";
import { Driver } from "../core/driver.ts";

/** Checks an imported file from its text alone, without the translation's own ledger. */

export interface Accounted {
  readonly kind: string;
  readonly id: string;
  readonly outcome: "translated" | "named" | "lost";
}

const KINDS: Readonly<Record<string, string>> = {
  primitive: "primitives",
  group: "groups, clones and bundles",
  clone: "groups, clones and bundles",
  master: "groups, clones and bundles",
  bundle: "groups, clones and bundles",
  rsc_location: "constraints",
  rsc_colocation: "constraints",
  rsc_order: "constraints",
  rsc_ticket: "constraints",
};

function allOf(element: XmlElement): XmlElement[] {
  return element.name === "status" ? [] : [element, ...element.children.flatMap(allOf)];
}

/** The comments, each on one line. */
export function commentsOf(text: string): string[] {
  const lines = text.replaceAll(/\n *# {3}/g, " ").split("\n");
  return lines.flatMap((line) => /^ *# (.*)/.exec(line)?.[1] ?? []);
}

/** @param source a CIB, or the text of a keepalived.conf */
export function accountFor(source: XmlElement | string, text: string): Accounted[] {
  const comments = commentsOf(text);
  const from = new Set(comments.flatMap((one) => /^From (.*?)\.(?: The old|$)/.exec(one)?.[1]?.split(", ") ?? []));
  const remarks = comments.filter((one) => /^(NOT TRANSLATED|DIFFERS)/.test(one));
  if (typeof source === "string")
    return [...source.matchAll(/^[ \t]*(vrrp_instance|vrrp_script|virtual_server)[ \t]+([^\s{]+)/gm)].map((match) => {
      const id = `${match[1]} ${match[2]}`;
      const line = source.slice(0, match.index).split("\n").length;
      const isNamed = remarks.some((one) => one.startsWith(`NOT TRANSLATED (line ${line})`));
      return { kind: `blocks ${match[1]}`, id, outcome: from.has(id) ? "translated" : isNamed ? "named" : "lost" };
    });
  // The subject of a remark is "TAG ID …", and "with ID, ID" for the resources inside a resource.
  const named = new Set(
    remarks.flatMap((one) => {
      const [, tag = "", id = "", rest = ""] = /^[A-Z ]+ \(line \d+\): (\w+) (\S+)(.*)/.exec(one) ?? [];
      const inner = tag.startsWith("rsc_") ? [] : (/ with (\S+(?:, \S+)*)\. /.exec(rest)?.[1]?.split(", ") ?? []);
      return [id, id.replace(/\.$/, ""), ...inner];
    }),
  );
  return allOf(source).flatMap(({ name, attributes }) => {
    const id = attributes.get("id") ?? "";
    const outcome = from.has(id) ? "translated" : named.has(id) ? "named" : "lost";
    return Object.hasOwn(KINDS, name) ? [{ kind: KINDS[name]!, id, outcome } as const] : [];
  });
}

/** Each agent of the file, as if it described exactly the parameters that it is given. */
function agentTypesOf({ roles = {} }: ClusterFile): ResourceTypeRecord[] {
  const used = Object.values(roles).flatMap(({ agent, properties, resources = {} }) => [
    { type: agent, properties },
    ...Object.values(resources),
  ]);
  const agents = used.filter(({ type }) => type?.startsWith("ocf:"));
  return [...Map.groupBy(agents, ({ type }) => type!)].map(([type, uses]) => {
    const name = parseAgentName(type)!;
    const own = [
      commonProperties.group,
      commonProperties.resource,
      typeOfAgent(name, "<resource-agent/>").privateProperties,
    ];
    const parameters = [...new Set(uses.flatMap(({ properties = {} }) => Object.keys(properties)))]
      .filter((key) => !own.some((table) => findProperty(key, table)))
      .map((key) => `<parameter name="${key}"/>`);
    return typeOfAgent(name, `<resource-agent><parameters>${parameters.join("")}</parameters></resource-agent>`);
  });
}

/** What `cluster check` and the planner of `cluster apply` find, on a cluster with the CIB's nodes and the disks. */
export function planningMistakes(text: string, cib?: XmlElement): string[] {
  const { value: file, problems } = readShape<ClusterFile>(clusterFileShape, readYaml(text), NO_SURROUNDINGS);
  const mentioned = (cib === undefined ? [] : allOf(cib)).flatMap(({ name, attributes }) =>
    name === "node" && text.includes(attributes.get("uname")!) ? [attributes.get("uname")!] : [],
  );
  const names = [...new Set(["spare1", "spare2", ...mentioned])].slice(-64);
  const driver = new Driver(names.length);
  const nodes = names.map((name, at) => ({ id: at + 1, name }));
  driver.state = createState({ clusterId: "test", clusterName: "test", nodes });
  driver.view();
  for (const { name } of Object.values(file.roles ?? {}).flatMap(({ disks = [] }) => disks.map(readRoleDisk)))
    if (file.disks?.[name] === undefined) driver.do({ verb: "disk.add", name, id: name, driver: "scsi" });
  for (const type of agentTypesOf(file)) driver.do({ verb: "type.register", type });
  const admission = { admit: <Command>(_state: unknown, command: Command) => command, differs: () => true };
  const plan = finish(planFile(driver.state, file, NO_FACTS, {}, admission, problems));
  return plan.problems.map(({ at, text: problem }) => `${at.join(".")}: ${problem}`);
}
