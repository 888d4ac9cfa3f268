import { workloadTypeOf } from "../../model/cluster-file/declaration.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { addressName } from "../../model/roles/new-role.ts";
import { workloadOf } from "../../model/roles/workloads.ts";
import { isWorkload, reaches } from "./draft.ts";
import type { Draft, Part, Role, Value } from "./draft.ts";

/** Arranges the parts of a role as `role create` would: options for the usual ones, and resources for the rest. */

export interface WorkloadOptions {
  readonly unit?: string;
  readonly agent?: string;
  readonly program?: readonly string[];
}

export interface ArrangedResource {
  readonly name: string;
  /** Only for a resource that the options do not create. */
  readonly type?: string | undefined;
  /** Absent = those that the options give it. */
  readonly needs?: string | undefined;
  readonly online?: false | undefined;
  readonly possibleOwners?: readonly string[] | undefined;
  readonly properties: ReadonlyMap<string, Value>;
}

export interface ArrangedRole {
  readonly options: WorkloadOptions & { readonly address: string | undefined; readonly disks: string[] | undefined };
  /** The resource of the option `unit`, `agent` or `program`. It is also in `resources`. */
  readonly workload: ArrangedResource | undefined;
  readonly resources: readonly ArrangedResource[];
}

function optionsOf({ kind, value }: Part): WorkloadOptions {
  return kind === "program" ? { program: parseCommandLine(value) } : { [kind]: value };
}

/** Call it once for a role, because it claims the names of further resources. */
export function arrange(draft: Draft, role: Role): ArrangedRole {
  const addresses = role.parts.filter(({ kind }) => kind === "address");
  const disks = role.parts.filter(({ kind }) => kind === "disk");
  const usual = [...addresses, ...disks];
  // The workload of an option is created with a dependency on these, so none of them may start after it.
  const isLast = (part: Part): boolean => !usual.some((one) => reaches(one, part, ({ needs }) => needs));
  const main = role.parts.find((part) => isWorkload(part) && isLast(part));
  const nameOf = (part: Part): string => {
    if (part.kind === "address") return addressName(role.name, addresses.indexOf(part));
    if (part === main) return `${role.name} ${workloadOf(optionsOf(part))!.word}`;
    return part.kind === "disk" ? part.id : draft.resourceNames.claim(part.id);
  };
  const names = new Map(role.parts.map((part) => [part, nameOf(part)]));
  const resources = role.parts.map((part): ArrangedResource => {
    const isFurther = isWorkload(part) && part !== main;
    const needs = needsOf(part, part === main ? usual : []);
    const isImplied = part === main ? needs.length === usual.length && !needs.some(isWorkload) : needs.length === 0;
    const own = isFurther ? workloadOf(optionsOf(part))!.privateProperties : {};
    return {
      name: names.get(part)!,
      type: isFurther ? workloadTypeOf(optionsOf(part))! : undefined,
      needs: isImplied ? undefined : needs.map((one) => `[${names.get(one)}]`).join(" and "),
      online: part.isStopped === true && role.isStopped !== true ? false : undefined,
      // A role runs only where all its resources can. The owners of a disk follow from its copies.
      possibleOwners:
        part === (role.parts.find(isWorkload) ?? addresses[0] ?? disks[0]) ? role.possibleOwners : undefined,
      properties: new Map([...(Object.entries(own) as [string, Value][]), ...part.properties]),
    };
  });
  return {
    options: {
      address: addresses.map(({ value }) => value).join(",") || undefined,
      disks: disks.length === 0 ? undefined : disks.map(({ id, value }) => `${id}:${value}`),
      ...(main && optionsOf(main)),
    },
    workload: main && resources[role.parts.indexOf(main)],
    resources,
  };
}

/**
 * Addresses and disks start side by side, so an order among them is left out, and what needs one of them also needs
 * those before it.
 *
 * @param usual it also needs these
 */
function needsOf(part: Part, usual: readonly Part[]): Part[] {
  const found = new Set([...part.needs, ...usual]);
  for (const one of found) if (!isWorkload(one)) for (const next of one.needs) found.add(next);
  if (isWorkload(part)) return [...found];
  // A stated dependency replaces that of a disk on the one which it is mounted in.
  const keepsDisks = part.kind === "disk" && found.values().some(isWorkload);
  return [...found].filter((one) => isWorkload(one) || (keepsDisks && one.kind === "disk"));
}
