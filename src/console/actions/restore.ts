import { queries } from "../../client/queries.ts";
import { BACKUP_LISTING_LIMIT_MS } from "../../model/backups/files.ts";
import type { BackupList, ListedBackup } from "../../model/backups/views.ts";
import { MusterError } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { backupProcedures } from "../../model/procedures/backups.ts";
import { optionName } from "../../model/procedures/field.ts";
import { withoutCoreRoles } from "../../model/roles/core-roles.ts";
import { fullText } from "../parts/moments.ts";
import type { Api, Input, Option, Request, Values } from "./action.ts";
import { chosenOf } from "./filling.ts";
import { MORE, namesIn, optionsOf } from "./inputs.ts";

/** The form of `backup restore`. It asks what to do, then for a date, and then for what that kind of restore needs. */

const MODES = {
  files: ["Bring back a file or folder", "Nothing is replaced. What exists already comes back under a new name."],
  copy: ["Create a copy of a role", "The copy has no addresses and no network adapters. The original keeps running."],
  "in-place": ["Replace the data of a role", "The role stops for the exchange."],
  deleted: ["Bring back a deleted role", "It is created again, with its settings and data."],
  cluster: ["Restore a whole cluster", "In a new cluster: the configuration, and all roles from one run of a job."],
} as const;

type Mode = keyof typeof MODES;
type Fields = Readonly<Record<string, Partial<Input>>>;

const DIRECTORY = optionName("directory", backupProcedures["backup restore"].fields.directory);
const IMPLIED: Partial<Input> = { control: "hidden", preset: "yes", group: undefined };

/** The list of backups. The node runs restic for each target. @throws MusterError */
export function readBackupList({ call }: Pick<Api, "call">): Promise<BackupList> {
  return call<BackupList>("GET", queries["backup list"].path, { timeoutMs: BACKUP_LISTING_LIMIT_MS });
}

/** Who has made the backup; "" = this cluster, or it has adopted it. */
export function originOf({ ownership, clusterName, clusterId }: ListedBackup): string {
  return {
    own: "",
    inherited: `of cluster ${clusterName ?? clusterId}`,
    doubtful: "of release 0.5, role not certain",
    unrecorded: "not recorded by this cluster",
  }[ownership];
}

/** A command that the cluster advises has options instead of a mode. */
function modeOf(values: Values, exists: (role: string) => boolean): Mode | undefined {
  if ("mode" in values) return Object.hasOwn(MODES, values["mode"]!) ? (values["mode"] as Mode) : undefined;
  if (values["all"]) return "cluster";
  if ("path" in values) return "files";
  if ("as" in values) return "copy";
  if (values["role"] && !exists(values["role"])) return "deleted";
  return values["in-place"] ? "in-place" : undefined;
}

function modeInput(mode: Mode | undefined): Input {
  return {
    name: "mode",
    label: "What to do",
    hint: mode && MODES[mode][1],
    control: "select",
    written: "none",
    isRequired: true,
    preset: mode,
    options: Object.entries(MODES).map(([value, [label]]) => ({ value, label })),
    clears: ["in-place", "all", DIRECTORY],
  };
}

/** The targets are read only once there is a mode, so that the form opens at once. */
export async function restoreInputs(inputs: readonly Input[], { api, values }: Request): Promise<Input[]> {
  const [status, roles] = await Promise.all([api.ask("backup status"), api.ask("role list")]);
  const exists = (role: string): boolean => roles.some(({ name }) => same(name, role));
  const mode = modeOf(values, exists);
  const clears = ["backup", "path", "from", "allow-incomplete"];
  const role = { label: "Role", control: "select", isRequired: true, clears } as const;
  const form = (fields: Fields): Input[] => [modeInput(mode), ...chosenOf(inputs, fields)];
  if (mode === undefined)
    return form(values["role"] ? { role: { ...role, options: namesIn(withoutCoreRoles(roles)) } } : {});
  const list = await readBackupList(api).catch((error): BackupList => ({
    backups: [],
    problems: [MusterError.from(error).message],
  }));
  const saved = [...new Set(list.backups.flatMap(({ roleNow }) => roleNow ?? []))].sort();
  const withData = [...status.backups.flatMap((one) => one.role ?? []), ...status.unprotected];
  const advised = "mode" in values ? [] : [values["role"] ?? ""].filter(Boolean);
  const fitting = [...saved, ...withData].filter((name) => mode === "copy" || exists(name) !== (mode === "deleted"));
  const names = [...new Set([...fitting, ...advised])].sort();
  const hint = names.length === 0 ? ["No such role has a backup.", ...list.problems].join(" ") : undefined;
  const whose: Fields =
    mode === "cluster" ? { all: IMPLIED } : { role: { ...role, hint, options: optionsOf(names), isStrict: true } };
  if (mode !== "cluster" && !names.includes(values["role"] ?? "")) return form(whose);
  const source = mode === "cluster" ? null : values["from"] || values["role"]!;
  const { date, chosen } = dateOf(list, source, source !== null && exists(source), values);
  const { targets } = status;
  // Another target that cannot be read must not be in the way.
  const target = targets.length > 1 && mode !== "cluster" ? chosen?.target : undefined;
  const isIncomplete = chosen !== undefined && chosen.state !== "whole";
  return form({
    ...whose,
    backup: date,
    ...fieldsOf(mode, values, chosen),
    "allow-incomplete": { label: "Accept missing files", group: isIncomplete ? undefined : MORE },
    before: { label: "Newest before", group: MORE, clears: ["backup"] },
    ...(source !== null && { from: { label: "From role", control: "select", options: optionsOf(saved), group: MORE } }),
    "from-cluster": { label: "From cluster", group: MORE },
    target: { preset: target, group: MORE },
  });
}

/** @param source null = the configuration */
function dateOf({ backups, problems }: BackupList, source: string | null, exists: boolean, values: Values) {
  const offered = backups.filter(({ roleNow, state }) => same(roleNow ?? "", source ?? "") && state !== "missing");
  const hasSeveralTargets = new Set(offered.map(({ target }) => target)).size > 1;
  const optionOf = (one: ListedBackup): Option => {
    const origin = originOf(one) || (exists && !one.hasRole && "of an earlier role with this name");
    const facts = [fullText(one.atWallMs), one.state !== "whole" && one.state, origin, hasSeveralTargets && one.target];
    return { value: one.id, label: facts.filter(Boolean).join(", ") };
  };
  const chosen = offered.find(({ id }) => id === values["backup"]);
  const hints = [
    offered.length === 0 && "No backup was found.",
    chosen?.state === "partial" && "This backup lacks some files or mounts, or may have a torn database.",
    chosen?.state === "damaged" && "This backup is damaged. Only its intact files can be restored.",
    ...problems,
  ];
  const date: Partial<Input> = {
    label: "Date",
    hint: hints.filter(Boolean).join(" ") || undefined,
    control: "select",
    options: offered.toReversed().map(optionOf),
    isRequired: !values["before"],
    isStrict: true,
    clears: ["before"],
  };
  return { date, chosen };
}

/** The fields that only this mode of restore has. */
function fieldsOf(mode: Mode, values: Values, chosen: ListedBackup | undefined): Fields {
  if (mode === "in-place") return { "in-place": IMPLIED };
  if (mode === "files") {
    const browses = chosen && { role: chosen.roleNow!, backup: chosen.id, target: chosen.target };
    const hint = chosen === undefined ? "Choose a date to browse its files." : undefined;
    return {
      path: { label: "File or folder", hint, isRequired: true, browses },
      [DIRECTORY]: { label: "Into folder", hint: "Default: where it was.", group: MORE },
    };
  }
  const group = "Other storage";
  const leftovers = { label: "Replace leftover data", hint: "If its files or disks still exist.", group: MORE };
  return {
    ...(mode === "copy" && { as: { label: "Name of the copy", hint: undefined, isRequired: true } }),
    ...(mode !== "copy" && { map: { label: "Other addresses", group: MORE } }),
    pool: { group },
    volume: { group },
    [DIRECTORY]: { label: "Directory", hint: "For a guest or a replicated database.", group },
    rbd: { label: "Ceph pool", group },
    ...(values["rbd"] && { "ceph-user": { group }, "ceph-conf": { group } }),
    ...(mode === "deleted" && { "in-place": leftovers }),
  };
}
