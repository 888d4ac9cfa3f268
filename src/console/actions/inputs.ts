import type { Field } from "../../model/commands/field.ts";
import { optionOf } from "../../model/commands/option-syntax.ts";
import { WINDOWS_HEARTBEAT_PROPERTIES } from "../../model/heartbeat.ts";
import { changeLabel } from "../../model/properties/changes.ts";
import type {
  PropertyBag,
  PropertyDefinition,
  PropertyTable,
  PropertyValue,
} from "../../model/properties/definition.ts";
import { writeList } from "../../model/properties/lists.ts";
import { describeChoices, isFlag, writeValue } from "../../model/properties/text.ts";
import { withoutCoreRoles } from "../../model/roles/core-roles.ts";
import type { PendingChange } from "../../model/status/restart-pending.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { writeDuration } from "../../model/text/durations.ts";
import type { Api, Input, Option } from "./action.ts";
import { settingsOf } from "./setting-labels.ts";

/** The fields of forms, made from the declarations of commands and properties. */

export const MORE = "More options";
export const PROPERTIES = "Settings";

export const optionsOf = (values: readonly string[]): Option[] => values.map((value) => ({ value, label: value }));
export const namesIn = (all: readonly { readonly name: string }[]): Option[] => optionsOf(all.map(({ name }) => name));

/** "preferred-owners" is "Preferred owners". */
export function sentenceCase(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const spaced = (word: string): string => sentenceCase(word.replaceAll("-", " "));

/** Where the name of an option, which is made to be read in a command line, is no label. By the name of the field. */
const LABELS: Readonly<Record<string, string>> = {
  node: "Node",
  target: "Target node",
  name: "Name",
  group: "Role",
  role: "File server",
  dependency: "Depends on",
  lastsMs: "Duration",
  why: "Reason",
  parent: "Part of",
  version: "Version",
  enabled: "Enabled",
  to: "Destination",
  bestPossible: "Best possible node",
  write: "Write access",
  read: "Read access",
  cephfs: "CephFS",
  cephConf: "Ceph configuration",
  iqn: "IQN",
  lun: "LUN",
  chapUser: "CHAP user",
  chapSecret: "CHAP secret",
  cpuModel: "Processor model",
  iso: "ISO image",
  iso2: "Second ISO image",
  uefi: "UEFI",
  os: "Guest system",
  vlan: "VLAN",
  hasSecureBoot: "Secure Boot",
  hasTpm: "TPM",
  hasHyperV: "Hyper-V",
  copies: "Copies",
};

export async function availableDisks(api: Api): Promise<Option[]> {
  return namesIn((await api.ask("disk list")).filter(({ role }) => role === AVAILABLE_STORAGE));
}

export const nodeNames = async (api: Api): Promise<Option[]> => namesIn(await api.ask("node list"));
export const roleNames = async (api: Api): Promise<Option[]> => namesIn(withoutCoreRoles(await api.ask("role list")));
const siteNames = async (api: Api): Promise<Option[]> => namesIn(await api.ask("site list"));

/** The objects that a field can name, by the name of the field. */
const NAMED: Readonly<Record<string, (api: Api) => Promise<Option[]>>> = {
  node: nodeNames,
  target: nodeNames,
  preferredOwners: nodeNames,
  possibleOwners: nodeNames,
  group: roleNames,
  groups: roleNames,
  roles: roleNames,
  startsAfter: roleNames,
  faultDomain: siteNames,
  parent: siteNames,
  disk: availableDisks,
  backupTarget: async (api) => namesIn((await api.ask("backup status")).targets),
};

/** The description from a declaration, without its command-line syntax hints. */
function hintOf(description: string): string {
  const plain = description.replace(/; (?:(?:none|all) = |see: )[^;]*/g, "");
  return `${sentenceCase(plain.replace("; without it, ", ". Default: "))}.`;
}

/** A value as {@link readField} reads it back. */
function textOfField(value: unknown, { written }: Field): string {
  if (value === undefined || value === null || value === false) return "";
  if (written === "flag") return "yes";
  if (Array.isArray(value)) return writeList(value.map(String));
  if (written === "length") return writeDuration(value as number);
  const choices = typeof written === "object" && "choices" in written ? Object.entries(written.choices) : [];
  return choices.find(([, one]) => one === value)?.[0] ?? String(value);
}

/** @param current its present value; undefined = it has none */
export async function fieldInput(api: Api, name: string, field: Field, current?: unknown): Promise<Input> {
  const { written, schema, isOptional, isSecret, opposite } = field;
  const option = optionOf(name, field);
  const args = typeof written === "object" && "choices" in written ? Object.keys(written.choices) : null;
  const key = field.placeholder === "target" ? "backupTarget" : name;
  const options = args?.map((value) => ({ value, label: spaced(value) })) ?? (await NAMED[key]?.(api));
  const mayBeNone = "anyOf" in schema && args === null;
  // Such a list without a value means all. That is spelled out, so that an emptied list never widens a right.
  const isAll = written === "list" && mayBeNone && (current ?? null) === null;
  const text = isAll ? "all" : current === undefined ? undefined : textOfField(current, field);
  return {
    name: option,
    field: name,
    label: LABELS[key] ?? spaced(option),
    hint: option === "rename" ? undefined : hintOf(field.description),
    control: written === "flag" ? "flag" : written === "list" ? "names" : options === undefined ? "text" : "select",
    options: written === "list" && mayBeNone ? [{ value: "all", label: "All" }, ...(options ?? [])] : options,
    isRequired: !isOptional && written !== "dependency",
    current: text,
    opposite,
    empty: written === "list" || mayBeNone ? "none" : undefined,
    shownAs: isSecret === true ? option.toUpperCase() : undefined,
    group: written === "flag" && opposite === undefined && !["force", "keepKeys"].includes(name) ? MORE : undefined,
  };
}

/** A value as its field shows it: with its unit, and a list with one item on each line. */
export function propertyText(value: PropertyValue, definition: PropertyDefinition): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return Array.isArray(value) ? value.join("\n") : writeValue(value, definition);
}

interface PropertyOptions {
  /** The values in force. */
  readonly values?: PropertyBag | undefined;
  readonly pending?: readonly PendingChange[] | undefined;
  /** The heading of those that are not required. */
  readonly group?: string;
}

/** An input for each property that can be written. */
export function propertyInputs(table: PropertyTable, options: PropertyOptions = {}): Input[] {
  const { values = {}, pending = [], group = PROPERTIES } = options;
  const settingOf = settingsOf(table);
  return table
    .filter(({ readOnly }) => readOnly !== true)
    .toSorted((left, right) => settingOf(left.name).rank - settingOf(right.name).rank)
    .map((property) => {
      const { name, required, secret } = property;
      const value = values[name] ?? (required === true ? undefined : property.default);
      // With their defaults these are not in force; DetectionTime shows what is.
      const isUnused = value === property.default && WINDOWS_HEARTBEAT_PROPERTIES.some((one) => one === name);
      const effect = property.onChange === undefined || !(name in values) ? "" : ` Change: ${changeLabel(property)}.`;
      return {
        name,
        label: settingOf(name).label,
        section: settingOf(name).section,
        hint:
          sentenceCase(describeChoices(property).replace(/^Muster's own: /, "")) +
          effect +
          (isUnused ? " Not in force while it has its default." : ""),
        written: "property",
        ...controlOf(property),
        current: value === undefined ? undefined : propertyText(value, property),
        isRequired: required === true,
        group: required === true ? undefined : group,
        shownAs: secret === true ? "SECRET" : undefined,
        property,
        runningWith: pending.find((change) => change.name === name)?.from,
      };
    });
}

function controlOf(property: PropertyDefinition): Pick<Input, "control" | "options"> {
  const { type, oneOf, words: choices, secret, default: standard } = property;
  // A certificate has several lines too.
  if (type === "stringList" || property.name === "SmtpAuthority") return { control: "lines" };
  if (oneOf !== undefined) return { control: "select", options: optionsOf([...new Set([String(standard), ...oneOf])]) };
  if (choices !== undefined) {
    // A number without a word has to be typed. The words of a priority are enough.
    const { minimum = 0, maximum = Infinity } = property;
    const isComplete = new Set(Object.values(choices)).size >= maximum - minimum || property.name === "Priority";
    return { control: isComplete ? "select" : "text", options: optionsOf(Object.keys(choices)) };
  }
  if (type === "boolean" || isFlag(property)) return { control: "select", options: optionsOf(["yes", "no"]) };
  return { control: secret === true ? "password" : "text" };
}

/** An input that is written as an option of its name, and labelled after it. */
export function input(name: string, hint: string, more: Partial<Input> = {}): Input {
  return { name, label: spaced(name), hint: hint || undefined, ...more };
}

export function flag(name: string, hint: string, more: Partial<Input> = {}): Input {
  return input(name, hint, { control: "flag", ...more });
}

/** A required choice, with the first option chosen. */
export function select(name: string, hint: string, options: readonly Option[], more: Partial<Input> = {}): Input {
  return input(name, hint, { control: "select", options, preset: options[0]?.value, isRequired: true, ...more });
}

/** Changes the inputs with these names; null removes one. */
export function changed(inputs: readonly Input[], changes: Readonly<Record<string, Partial<Input> | null>>): Input[] {
  return inputs.flatMap((one) => (changes[one.name] === null ? [] : [{ ...one, ...changes[one.name] }]));
}

/** The name of what is created. */
export function nameInput(hint = ""): Input {
  return input("name", hint, { written: "argument", isRequired: true });
}
