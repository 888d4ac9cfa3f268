import type { Command as Program } from "commander";
import { stateWord, whereIs } from "../../client/where.ts";
import { OF_THE_MOMENT } from "../../model/cluster-document.ts";
import { IMAGE, imageNameOf } from "../../model/containers/images.ts";
import { lockText } from "../../model/locks.ts";
import { definitionOf, groupProperties, resourceProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { writeValue } from "../../model/properties/text.ts";
import { withoutCoreRoles } from "../../model/roles/core-roles.ts";
import { kindOfRole } from "../../model/roles/kinds.ts";
import { withCautions } from "../../model/status/cautions.ts";
import { pendingLines } from "../../model/status/restart-pending.ts";
import { quoteCommandLine } from "../../model/text/command-line.ts";
import type { GroupView, ResourceTypeView, ResourceView } from "../../model/views.ts";
import { moment } from "../../platform/times.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { headline, nextLine, showCommand } from "../list-show.ts";
import { list, table } from "../output.ts";

/** Adds the noun with `list` and `show`. @returns the noun */
export function roleQueries(program: Program): Program {
  const role = program.command("role").description("roles: programs, addresses and disks that fail over together");
  asking(role.command("list").description("list all roles")).action(listRoles);
  showCommand(role, "role", "a role, with its resources", async (one, client) => {
    // By their names: those of one instance, such as web#2, stand in no list.
    const resources = Promise.all(one.resources.map((resource) => client.ask("resource show", resource)));
    return roleText(one, ...(await Promise.all([resources, client.ask("type list")])));
  });
  return role;
}

/** JSON is the answer of the API, which also has the core roles of Windows. */
async function listRoles(options: CommonOptions): Promise<void> {
  const client = await connect(options);
  const all = await client.ask("role list");
  const roles = withoutCoreRoles(all);
  const isText = options.json !== true && options.output !== "name";
  const parts = Map.groupBy(isText ? await client.ask("resource list") : [], ({ group }) => group);
  const rowOf = (one: GroupView): string[] => [
    one.name,
    stateWord(one),
    whereIs(one),
    kindOfRole(parts.get(one.name) ?? []),
    list(one.resources),
    withCautions(one, one.reason.text),
  ];
  const text = (): string => table(["ROLE", "STATE", "OWNER", "KIND", "RESOURCES", "WHY"], roles.map(rowOf));
  print(options, all, text, () => roles.map(({ name }) => name));
}

/** The private properties that `role show` prints first, with their labels. */
const FACTS = {
  Address: "Address",
  Port: "Port",
  Image: "Image",
  CommandLine: "Command",
  ServiceName: "Service",
  User: "User",
};

function factsOf({ privateProperties }: ResourceView): string[] {
  return Object.entries(FACTS).flatMap(([name, label]) => {
    const text = String(privateProperties[name] || "");
    return text === "" ? [] : [`${label}: ${name === IMAGE ? imageNameOf(text) : text}`];
  });
}

/** One line with the properties that differ from their defaults, or no line if none does. */
function changedLine(label: string, values: PropertyBag, definitions: PropertyTable): string[] {
  const pairs = Object.entries(values).flatMap(([name, value]) => {
    const definition = definitionOf(definitions, name);
    // The GroupType follows from what the role was created with.
    const isSet =
      definition?.readOnly !== true && name !== "GroupType" && String(value) !== String(definition?.default ?? "");
    return isSet && !OF_THE_MOMENT.includes(name) && !(name in FACTS)
      ? [`${name}=${writeValue(value, definition)}`]
      : [];
  });
  return pairs.length === 0 ? [] : [`${label}: ${quoteCommandLine(pairs)}`];
}

function settingsOf(one: GroupView, resources: readonly ResourceView[], types: readonly ResourceTypeView[]): string[] {
  return [
    ...resources.flatMap(factsOf),
    ...changedLine("Properties", one.properties, groupProperties),
    ...resources.flatMap(({ name, type, properties, privateProperties }) =>
      changedLine(`Properties of '${name}'`, { ...properties, ...privateProperties }, [
        ...(types.find((known) => known.name === type)?.privateProperties ?? []),
        ...resourceProperties,
      ]),
    ),
    ...pendingLines(one.restartPending),
    ...(one.violations ?? []).map((text) => `Rule violated: ${text}`),
  ];
}

function roleText(one: GroupView, resources: readonly ResourceView[], types: readonly ResourceTypeView[]): string {
  const { failovers } = one;
  const settings = settingsOf(one, resources, types);
  const parts = [
    headline(one, ` on ${whereIs(one, "no node")}`),
    ...(settings.length === 0 ? [] : [settings.join("\n")]),
    [
      `Set to ${one.wantedState.toLowerCase()}.`,
      `Preferred owners: ${list(one.preferredOwners)}.`,
      `Default owner: ${one.defaultOwner ?? "none"}.`,
      `Failovers: ${failovers.count} of ${failovers.threshold} in ${failovers.periodHours} h.`,
    ].join(" "),
  ];
  if (one.lock !== undefined) parts.push(`${lockText(one.lock)} It began at ${moment(one.lock.sinceWallMs)}.`);
  if (one.failoverTime !== undefined) parts.push(`${one.failoverTime.text}\n${one.failoverTime.advice}`);
  if (one.lastOutage !== undefined)
    parts.push(`Last failover: ${moment(one.lastOutage.endedAtMs)}. ${one.lastOutage.text}`);
  if (one.clientCheck !== undefined) {
    const { text, command } = one.clientCheck;
    parts.push(`Client check: ${text}${command === null ? "" : `\nNext: ${command}`}`);
  }
  if (one.instances.length > 0)
    parts.push(
      table(
        ["INSTANCE", "NODE", "STATE", "WHY"],
        one.instances.map(({ name, node, state, reason }) => [name, node ?? "-", stateWord({ state }), reason.text]),
      ),
    );
  if (resources.length > 0)
    parts.push(
      table(
        ["RESOURCE", "TYPE", "STATE", "PROCESS", "NEEDS", "WHY"],
        resources.map((resource) => [
          resource.name,
          resource.type,
          stateWord(resource),
          String(resource.processId ?? "-"),
          resource.dependency === "" ? "-" : resource.dependency,
          resource.reason.text,
        ]),
      ),
    );
  return [...parts, ...nextLine(one.reason)].join("\n\n");
}
