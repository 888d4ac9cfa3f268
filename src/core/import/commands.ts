import { commonProperties } from "../../model/properties.ts";
import { writeValue } from "../../model/properties/text.ts";
import { muster } from "../../model/text/quote.ts";
import { Secret } from "./draft.ts";
import type { Draft, Role, Text, Value } from "./draft.ts";
import { arrange } from "./entries.ts";
import type { ArrangedResource } from "./entries.ts";

/** A draft as commands, for `muster help`. Capitals are placeholders. */

/** @param existing the ids of the resources that the line refers to, and does not create */
export function commandsOf(draft: Draft, existing: ReadonlySet<string>): string[] {
  return [
    ...[...draft.adoptedDisks].map(([name, drbd]) => muster`disk adopt ${name} --drbd ${drbd}`),
    ...draft.roles.flatMap((role) =>
      role.origins.some((id) => existing.has(id)) ? changesOf(role) : creationOf(draft, role),
    ),
    ...draft.rules.map(({ name, isTogether, isSoft, roles }) => {
      const type = isTogether ? "same-node" : "different-node";
      const names = roles.map((role) => role.name).join(",");
      return muster`affinity create ${name} --type ${type} --roles ${names} ${isSoft && "--soft"}`;
    }),
    ...[...draft.nodes].map(([node, { agent, parameters }]) => {
      const settings = new Map<string, Value>([["FenceAgent", agent]]);
      if (parameters.size > 0) settings.set("FenceParameters", parameters);
      return muster`node set ${node} ${settingsOf(settings)}`;
    }),
  ];
}

function settingsOf(properties: ReadonlyMap<string, Value>): string[] {
  const textOf = (value: Text): string => (value instanceof Secret ? "SECRET" : value);
  return [...properties].map(([name, value]) => {
    if (typeof value === "boolean") return `${name}=${value ? "yes" : "no"}`;
    if (typeof value === "number") return `${name}=${value}`;
    if (typeof value === "string" || value instanceof Secret) return `${name}=${textOf(value)}`;
    const items = [...value].map(([key, one]) => `${key}=${textOf(one)}`);
    return `${name}=${writeValue(items, undefined)}`;
  });
}

function option(name: string, value: string | number | readonly string[] | undefined): string[] {
  const text = typeof value === "object" ? value.join(",") || undefined : value;
  return text === undefined ? [] : [`--${name}`, String(text)];
}

function placementOf({ instances, preferredOwners }: Role): string[] {
  return [...option("instances", instances), ...option("preferred-owners", preferredOwners)];
}

function creationOf(draft: Draft, role: Role): string[] {
  const { options, workload, resources } = arrange(draft, role);
  const args = [
    ...option("address", options.address),
    ...(options.disks ?? []).flatMap((disk) => option("disk", disk)),
    ...option("unit", options.unit),
    ...option("agent", options.agent),
    ...placementOf(role),
    ...settingsOf(role.properties),
  ];
  // `role create` takes the parameters of an agent, and must know at once whether a service has local data.
  const own = [...(workload?.properties ?? [])];
  const isCommon = ([name]: readonly [string, Value]): boolean =>
    commonProperties.resource.some((one) => one.name === name);
  const early = new Map(own.filter((pair) => !isCommon(pair)));
  const late = new Map(own.filter(isCommon));
  const changes = resources.flatMap((one) => resourceChange(one === workload ? { ...one, properties: late } : one));
  const isWaiting = changes.length > 0 || role.isStopped === true;
  const program = options.program && ["--", ...options.program];
  return [
    muster`role create ${role.name} ${args} ${settingsOf(early)} ${isWaiting && "--no-start"} ${program}`,
    ...changes,
    ...(isWaiting && role.isStopped !== true ? [muster`role start ${role.name}`] : []),
  ];
}

function resourceChange({ name, possibleOwners, properties }: ArrangedResource): string[] {
  const args = [...option("possible-owners", possibleOwners), ...settingsOf(properties)];
  return args.length === 0 ? [] : [muster`resource set ${name} ${args}`];
}

/** The line does not show what such a role runs, so the name of its resource is not known. */
function changesOf(role: Role): string[] {
  const { name, parts, possibleOwners, startsAfter } = role;
  const after = [...startsAfter].map((one) => one.name);
  const args = [...placementOf(role), ...option("starts-after", after), ...settingsOf(role.properties)];
  // The stand-in for a ping has no values from the line.
  if (parts[0]!.kind === "program") return [];
  return [
    ...(args.length === 0 ? [] : [muster`role set ${name} ${args}`]),
    ...resourceChange({ name: "RESOURCE", possibleOwners, properties: parts[0]!.properties }),
    ...(role.isStopped === true ? [muster`role stop ${name}`] : []),
  ];
}
