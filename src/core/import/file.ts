import { clusterFileShape } from "../../model/cluster-file/declaration.ts";
import { FILE_VERSION } from "../../model/cluster-file/entries.ts";
import type { FilePath } from "../../model/cluster-file/entries.ts";
import { writeShape } from "../../model/cluster-file/writing.ts";
import type { AffinityRuleType } from "../../model/states.ts";
import { TAKE_OVER } from "./by-hand.ts";
import { Names, Secret } from "./draft.ts";
import type { Draft, Role, Rule, Value } from "./draft.ts";
import { arrange } from "./entries.ts";
import type { Remark } from "./ledger.ts";

/** A draft as a cluster file. */

export interface Translation {
  readonly draft: Draft;
  readonly remarks: readonly Remark[];
}

export interface ImportedFile {
  /** As people write it. */
  readonly values: object;
  /** The paragraphs at its top. */
  readonly header: readonly string[];
  /** Each is a paragraph above the key at that place. */
  readonly comments: readonly { readonly at: FilePath; readonly text: string }[];
  readonly remarks: readonly Remark[];
  /** The contents by their paths, which are relative to the file. */
  readonly secrets: ReadonlyMap<string, string>;
}

export const SECRETS_DIRECTORY = "secrets";

const LABELS = { untranslated: "NOT TRANSLATED", differs: "DIFFERS", manual: "TO DO" } as const;

export function remarkText({ kind, line, file, subject, reason }: Remark): string {
  const place = line === 0 ? "" : ` (${file === undefined ? "" : `${file}, `}line ${line})`;
  return `${LABELS[kind]}${place}: ${subject}. ${reason}`;
}

type Properties = (bag: ReadonlyMap<string, Value>) => object | undefined;

/** @param product that of the old cluster */
export function fileOf({ draft, remarks }: Translation, product: string): ImportedFile {
  const secrets = new Map<string, string>();
  const names = new Names();
  const paths = new Map<Secret, string>();
  const written = (value: Value): unknown => {
    if (!(value instanceof Secret)) return typeof value === "object" ? properties(value) : value;
    const file = paths.getOrInsertComputed(value, () => `${SECRETS_DIRECTORY}/${names.claim(value.label)}`);
    secrets.set(file, value.content);
    return { file };
  };
  const properties: Properties = (bag) => section([...bag].map(([name, value]) => [name, written(value)]));
  const owners = draft.roles.flatMap((role) => [...(role.preferredOwners ?? []), ...(role.possibleOwners ?? [])]);
  const nodes = [...new Set([...draft.nodes.keys(), ...owners])].map((name) => {
    const { agent, parameters } = draft.nodes.get(name) ?? {};
    const fencing = parameters && {
      FenceAgent: agent,
      ...(parameters.size > 0 && { FenceParameters: properties(parameters) }),
    };
    return [name, { joinsLater: true, properties: fencing }] as const;
  });
  const file = {
    version: FILE_VERSION,
    nodes: section(nodes),
    disks: section([...draft.adoptedDisks].map(([name, drbd]) => [name, { drbd }])),
    roles: section(draft.roles.map((role) => [role.name, roleEntry(draft, role, properties)])),
    rules: section(draft.rules.map((rule) => [rule.name, ruleEntry(rule)])),
  };
  return {
    values: writeShape(clusterFileShape, file, { path: String, secret: () => ({ keep: true }) }) as object,
    header: headerOf(product, remarks.length, secrets.size),
    comments: [...originsOf(draft), ...remarks.map((remark) => ({ at: remark.at, text: remarkText(remark) }))],
    remarks,
    secrets,
  };
}

/** An empty section would make `apply --delete` remove all objects of its kind. */
function section(entries: readonly (readonly [string, unknown])[]): object | undefined {
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function roleEntry(draft: Draft, role: Role, properties: Properties): object {
  const { options, workload, resources } = arrange(draft, role);
  const stated = resources.flatMap((resource) => {
    const { name, ...keys } = resource;
    const entry = { ...keys, properties: resource === workload ? undefined : properties(resource.properties) };
    return Object.values(entry).some((value) => value !== undefined) ? [[name, entry] as const] : [];
  });
  return {
    ...options,
    instances: role.instances,
    user: role.user,
    preferredOwners: role.preferredOwners,
    ...(role.isStopped === true ? { online: false } : { prepared: true }),
    startsAfter: role.startsAfter.size === 0 ? undefined : [...role.startsAfter].map(({ name }) => name),
    properties: properties(new Map([...role.properties, ...(workload?.properties ?? [])])),
    resources: section(stated),
  };
}

function ruleEntry({ isTogether, isSoft, roles }: Rule): object {
  const type: AffinityRuleType = isTogether ? "SameNode" : "DifferentNode";
  return { type, roles: roles.map(({ name }) => name), soft: isSoft || undefined };
}

function originsOf({ nodes, roles, rules }: Draft): ImportedFile["comments"] {
  const from = (origins: readonly string[]): string => `From ${[...new Set(origins)].join(", ")}.`;
  return [
    ...[...nodes].map(([name, { origins }]) => ({ at: ["nodes", name], text: from(origins) })),
    ...roles.map(({ name, origins, isStopped }) => ({
      at: ["roles", name],
      text: from(origins) + (isStopped === true ? " The old cluster does not run it." : ""),
    })),
    ...rules.map(({ name, origin }) => ({ at: ["rules", name], text: from([origin]) })),
  ];
}

function headerOf(product: string, remarks: number, secrets: number): string[] {
  return [
    `Imported from ${product}. Applying this file starts nothing.`,
    ...(remarks === 0 ? [] : [`First read the comments that begin with ${Object.values(LABELS).join(", ")}.`]),
    "Run this on the first node, and again when the others have joined: muster cluster apply FILE",
    TAKE_OVER,
    "Begin with the roles that have instances.",
    ...(secrets === 0 ? [] : [`Passwords are in the directory '${SECRETS_DIRECTORY}'. Keep it out of git.`]),
  ];
}
