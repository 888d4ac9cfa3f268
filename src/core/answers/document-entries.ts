import { DOMAIN_JOIN } from "../../model/domain.ts";
import { FILE_SERVER, SCALE_OUT_FILE_SERVER } from "../../model/file-servers/settings.ts";
import type { PropertyBag, PropertyValue } from "../../model/properties/definition.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { ISCSI_TARGET_SERVER, MUTUAL } from "../../model/storage/iscsi.ts";
import { parseCommandLine, quoteCommandLine } from "../../model/text/command-line.ts";
import { readSize } from "../../model/text/sizes.ts";
import { VIRTUAL_MACHINE } from "../../model/vms/spec.ts";
import { foldName } from "../state/order.ts";
import { isSame } from "./document-values.ts";

/**
 * Objects that are stored as entries of a list property (model/file-servers/entry-lists.ts), such as shares. A document
 * may be older than they are, so `apply` and `restore` treat each of them as an object, and not the list as one value.
 */

interface EntryList {
  readonly property: string;
  readonly noun: string;
  /** The key that differs if an entry was removed and added again. Files belong to the new one then. */
  readonly identity?: string;
  /** A size that must not shrink, because the data has grown with it. */
  readonly size?: string;
  readonly secret?: {
    /** Its list of NAME=SECRET. */
    readonly property: string;
    /** The key that rises with each new secret. */
    readonly version: string;
    /** The keys that are set together with the secret. */
    readonly keys: readonly string[];
  };
}

interface Kind {
  readonly lists: readonly EntryList[];
  /** Properties in which commands record what they did outside the database. An older value would be untrue. */
  readonly records: readonly string[];
}

const FILE_SERVERS: Kind = {
  lists: [
    { property: "Shares", noun: "share", identity: "id" },
    {
      property: "Users",
      noun: "share user",
      identity: "id",
      secret: { property: "Passwords", version: "passwordVersion", keys: [] },
    },
    { property: "Groups", noun: "share group", identity: "id" },
  ],
  records: ["LastId", "Domain", "DomainWorkgroup", DOMAIN_JOIN],
};

const KINDS: Readonly<Record<string, Kind>> = {
  [FILE_SERVER]: FILE_SERVERS,
  [SCALE_OUT_FILE_SERVER]: FILE_SERVERS,
  [ISCSI_TARGET_SERVER]: {
    lists: [
      {
        property: "Targets",
        noun: "iSCSI target",
        secret: { property: "ChapSecrets", version: "secretVersion", keys: ["chap", "mutual"] },
      },
      { property: "VirtualDisks", noun: "iSCSI disk", identity: "serial", size: "size" },
    ],
    records: [],
  },
  [VIRTUAL_MACHINE]: {
    lists: [
      { property: "Disks", noun: "virtual disk" },
      { property: "Networks", noun: "network adapter" },
    ],
    records: ["DiskLocks", "CreatedFiles"],
  },
  [PHYSICAL_DISK]: { lists: [], records: ["DiskCopies"] },
};

interface Line {
  readonly name: string;
  readonly values: Readonly<Record<string, string>>;
  readonly text: string;
}

export interface MergedEntries {
  /** The document's properties, with what stays. */
  readonly properties: PropertyBag;
  /** Entries that the document lacks, such as "share hr". */
  readonly others: readonly string[];
  /** What stays although the document has another value, as clauses. */
  readonly kept: readonly string[];
}

/**
 * The properties that a document gives to an existing resource.
 *
 * @param deletes entries that the document lacks are dropped. Newer secrets, sizes and records stay even then
 * @throws MusterError MUSTER_INVALID_ARGUMENT for an entry whose quotes do not match
 */
export function mergeEntries(type: string, is: PropertyBag, given: PropertyBag, deletes: boolean): MergedEntries {
  const { lists = [], records = [] } = KINDS[type] ?? {};
  const names = [...records, ...lists.flatMap(({ property, secret }) => [property, secret?.property ?? property])];
  const properties: Record<string, PropertyValue> = Object.fromEntries(
    Object.entries(given).map(([name, value]) => [
      names.find((one) => foldName(one) === foldName(name)) ?? name,
      value,
    ]),
  );
  const merged = { properties, others: [] as string[], kept: [] as string[] };
  for (const list of lists) mergeList(list, is, merged, deletes);
  for (const name of records) {
    const now = is[name];
    const then = properties[name];
    // The counter of a restored or hand-written entry may be ahead.
    if (name === "LastId" && Number(then) > Number(now ?? 0)) continue;
    if (name !== "LastId" && then !== undefined && !isSame(now, then)) merged.kept.push(`${name} stays as it is`);
    if (now === undefined) delete properties[name];
    else properties[name] = now;
  }
  return merged;
}

type Merging = { readonly properties: Record<string, PropertyValue>; others: string[]; kept: string[] };

function mergeList(list: EntryList, is: PropertyBag, { properties, others, kept }: Merging, deletes: boolean): void {
  const { property, noun, identity, secret } = list;
  // The cluster refuses a value of another form, and names it.
  if (!isList(properties[property] ?? [])) return;
  const present = linesOf(is, property);
  const lines = linesOf(properties, property);
  const withPresentSecret: string[] = [];
  for (const [position, now] of present.entries()) {
    const at = lines.findIndex(({ name }) => foldName(name) === foldName(now.name));
    const then = lines[at];
    if (then === undefined || (identity !== undefined && then.values[identity] !== now.values[identity])) {
      others.push(`${noun} ${now.name}${then === undefined ? "" : " (added again)"}`);
      if (deletes) continue;
      lines.splice(then === undefined ? position : at, then === undefined ? 0 : 1, now);
      withPresentSecret.push(now.name);
      continue;
    }
    if (secret !== undefined && Number(now.values[secret.version] ?? 0) > Number(then.values[secret.version] ?? 0)) {
      lines[at] = withValuesOf(now, then, [secret.version, ...secret.keys]);
      withPresentSecret.push(now.name);
      kept.push(`${noun} ${now.name} keeps its newer password`);
    }
    const sizeOf = ({ values }: Line): number => readSize(values[list.size ?? ""] ?? "") ?? Number.NaN;
    if (sizeOf(now) > sizeOf(then)) {
      lines[at] = withValuesOf(now, then, [list.size!]);
      kept.push(`${noun} ${now.name} keeps its larger size`);
    }
  }
  if (lines.length > 0) properties[property] = lines.map(({ text }) => text);
  if (secret === undefined) return;
  const stored = listOf(is, secret.property);
  const wanted = properties[secret.property];
  if (wanted !== undefined && !isList(wanted)) return;
  const isOf = (owners: readonly string[]) => (pair: string) => owners.includes(ownerOf(pair, owners));
  const pairs = [
    // A file may leave out all secrets.
    ...(wanted ?? stored.filter(isOf(lines.map(({ name }) => name)))).filter((pair) => !isOf(withPresentSecret)(pair)),
    ...stored.filter(isOf(withPresentSecret)),
  ];
  // The order has no meaning, so it must not look like a change.
  const isUnchanged = isSame(pairs.toSorted(), stored.toSorted());
  if (pairs.length + stored.length > 0) properties[secret.property] = isUnchanged ? stored : pairs;
}

/** The entry that a NAME=SECRET belongs to. A user's name may have the suffix of a target's second secret. */
function ownerOf(pair: string, owners: readonly string[]): string {
  const [name = ""] = pair.split("=", 1);
  return owners.includes(name) || !name.endsWith(MUTUAL) ? name : name.slice(0, -MUTUAL.length);
}

function isList(value: PropertyValue): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === "string");
}

function listOf(bag: PropertyBag, property: string): readonly string[] {
  const value = bag[property] ?? [];
  return isList(value) ? value : [];
}

function linesOf(bag: PropertyBag, property: string): Line[] {
  return listOf(bag, property).map((text) => {
    const [name = "", ...pairs] = parseCommandLine(text, property);
    return { name, text, values: Object.fromEntries(pairs.map((pair) => pair.split(/=(.*)/s, 2))) };
  });
}

/** The document's entry with these keys as they are now. */
function withValuesOf(now: Line, then: Line, keys: readonly string[]): Line {
  const all = [...new Set([...Object.keys(now.values), ...Object.keys(then.values)])];
  const values = all.flatMap((key) => {
    const value = (keys.includes(key) ? now : then).values[key];
    return value === undefined ? [] : [[key, value] as const];
  });
  const text = quoteCommandLine([then.name, ...values.map((pair) => pair.join("="))]);
  return { name: then.name, values: Object.fromEntries(values), text };
}

/**
 * A change of properties in words, because two long lists are hard to compare.
 *
 * @returns clauses such as "removes share hr", and the properties that they do not cover
 */
export function describeEntryChanges(
  type: string,
  is: PropertyBag,
  change: PropertyBag,
): { readonly clauses: readonly string[]; readonly rest: PropertyBag } {
  const { LastId: _counter, ...rest }: Record<string, PropertyValue> = change;
  const clauses: string[] = [];
  for (const { property, noun, secret } of KINDS[type]?.lists ?? []) {
    const before = linesOf(is, property);
    const after = property in change ? linesOf(change, property) : before;
    for (const { name } of before) if (!after.some((one) => one.name === name)) clauses.push(`removes ${noun} ${name}`);
    for (const { name, values } of after) {
      const now = before.find((one) => one.name === name)?.values;
      const keys = Object.keys({ ...now, ...values }).filter((key) => now?.[key] !== values[key]);
      const changes = keys.map((key) => `${key}: ${now?.[key] ?? "none"} -> ${values[key] ?? "none"}`);
      const hasSecret = listOf(change, secret?.property ?? "").some((pair) => pair.startsWith(`${name}=`));
      if (now === undefined) clauses.push(`adds ${noun} ${name}${hasSecret ? ", with the password in the file" : ""}`);
      else if (keys.length > 0) clauses.push(`changes ${noun} ${name} (${changes.join(", ")})`);
    }
    const owners = before.map(({ name }) => name);
    for (const pair of secret === undefined ? [] : listOf(change, secret.property)) {
      const isNew = !pair.endsWith(`=${HIDDEN}`) && !listOf(is, secret!.property).includes(pair);
      if (isNew && owners.includes(ownerOf(pair, owners)))
        clauses.push(`sets the password of ${noun} ${ownerOf(pair, owners)}`);
    }
    for (const name of [property, secret?.property ?? property]) delete rest[name];
  }
  return { clauses, rest };
}
