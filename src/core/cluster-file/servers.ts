import type { RoleDocument } from "../../model/cluster-document.ts";
import type { FilePath, IscsiTargetEntry, RoleEntry, ShareEntry } from "../../model/cluster-file/entries.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid, lacksSecret } from "../../model/errors.ts";
import { EVERYONE, readShareConfiguration, shareRootsOf } from "../../model/file-servers/settings.ts";
import type { Share } from "../../model/file-servers/settings.ts";
import { isFileServer } from "../../model/file-servers/types.ts";
import { same } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { InputOf, ProcedureName } from "../../model/procedures/index.ts";
import { ownerOfOption } from "../../model/properties/list-objects.ts";
import { HIDDEN } from "../../model/secrets.ts";
import {
  checkChapChoice,
  ISCSI_TARGET_SERVER,
  MUTUAL,
  readIscsiSettings,
  withChapChoice,
} from "../../model/storage/iscsi.ts";
import type { IscsiTarget } from "../../model/storage/iscsi.ts";
import { readSize, writeSize } from "../../model/text/sizes.ts";
import { isSame } from "../documents/values.ts";
import { providersOf } from "../state/file-servers.ts";
import type { ClusterState } from "../state/state.ts";
import { resourcesOf } from "./implied.ts";
import { changedValues, compact, entryNamed, hasKeys, requireValues } from "./planner.ts";
import type { Planner } from "./planner.ts";

/** The keys `users` and `shares` of a file server, and `iscsi-targets` and `iscsi-disks` of an iSCSI target server. */

type ServerKeys = Pick<RoleEntry, "users" | "shares" | "iscsiTargets" | "iscsiDisks">;
type ServerProcedure = Extract<ProcedureName, `share ${string}` | `iscsi ${string}`>;

/** Stands for the secret that the procedure generates. */
const REHEARSED_SECRET = "generated-later";

function serverOf(state: ClusterState, role: string): ResourceRecord | undefined {
  return state
    .resourceIdsOf(state.groupIdNamed(role) ?? "")
    .map((id) => state.tables.resources.get(id)!)
    .find(({ type }) => isFileServer(type) || type === ISCSI_TARGET_SERVER);
}

function byName<Item extends { readonly name: string }, Entry>(items: readonly Item[], entryOf: (item: Item) => Entry) {
  return Object.fromEntries(items.map((item) => [item.name, entryOf(item)]));
}

const folderOf = (share: string): string => share.replace(/\$$/, "");

/** The settings that an entry gives to a share. */
function rightsOf(entry: ShareEntry, now: Share): Partial<Share> {
  const { write, read, rootAccess = false, privilegedPort = now.privilegedPort, comment = "" } = entry;
  // The files of release 0.6.0 name no users for such a share.
  const usual = read === undefined && isSame(now.write, [EVERYONE]) ? now.write : [];
  return { write: [...new Set(write ?? usual)], read: [...new Set(read ?? [])], rootAccess, privilegedPort, comment };
}

function shareEntry(share: Share, root: string): ShareEntry {
  const { name, protocol, path, write, read, rootAccess, privilegedPort, comment } = share;
  const relative = path.startsWith(`${root}/`) ? path.slice(root.length + 1) : path;
  const entry = compact({
    protocol: protocol === "smb" ? undefined : protocol,
    path: relative === folderOf(name) ? undefined : relative,
    read,
    write,
  });
  const usual = { rootAccess: false, privilegedPort: protocol === "nfs", comment: "" };
  return { ...entry, ...changedValues(usual, { rootAccess, privilegedPort, comment }) };
}

export function serverKeys(state: ClusterState, role: string): ServerKeys {
  const server = serverOf(state, role);
  if (server === undefined) return {};
  if (server.type !== ISCSI_TARGET_SERVER) {
    const { shares, users } = readShareConfiguration(server.privateProperties);
    const [root = ""] = shareRootsOf(providersOf(state, server));
    return compact({
      users: byName(users, ({ groups }) => compact({ passwordHash: HIDDEN, groups })),
      shares: byName(shares, (share) => shareEntry(share, root)),
    });
  }
  const { targets, disks } = readIscsiSettings(server.privateProperties);
  return compact({
    iscsiTargets: byName(targets, ({ iqn, initiators, chapUser, mutualUser }) => ({
      ...compact({ iqn, initiators }),
      ...(chapUser === null ? { chap: false } : { chapUser, chapSecret: HIDDEN }),
      ...(mutualUser !== null && { mutualUser, mutualSecret: HIDDEN }),
    })),
    iscsiDisks: byName(disks, ({ target, lun, sizeBytes, isThin }) => ({
      target,
      size: writeSize(sizeBytes),
      lun,
      ...(isThin && { thin: true }),
    })),
  });
}

/** Each of these procedures sends one command with the same fields, which is its rehearsal. */
function run<Name extends ServerProcedure>(
  planner: Planner,
  at: FilePath,
  name: Name,
  input: InputOf<Name>,
  effect?: string,
  rehearsed: object = input,
): void {
  const verb = name.replace(" ", ".").replace(" ", "-");
  const fields = Object.entries(rehearsed).filter(([, value]) => value !== undefined);
  planner.run(at, name, input, { rehearsal: [{ verb, ...Object.fromEntries(fields) } as Command], effect });
}

/** Plans each entry of a key by itself, so that all their mistakes are found. */
function each<Entry>(
  planner: Planner,
  at: FilePath,
  entries: Readonly<Record<string, Entry>> = {},
  plan: (at: FilePath, name: string, entry: Entry) => void,
): void {
  for (const [name, entry] of Object.entries(entries))
    planner.attempt([...at, name], () => plan([...at, name], name, entry));
}

/** The names that a key lacks, and that are to be removed. Without the key, all stay. */
function removed(planner: Planner, what: string, entries: object | undefined, present: readonly { name: string }[]) {
  const lacking = present.filter(({ name }) => entries !== undefined && !entryNamed({ ...entries }, name));
  return lacking.map(({ name }) => name).filter((name) => planner.removes(what.replace("NAME", name)));
}

export function planServer(planner: Planner, at: FilePath, role: string, entry: ServerKeys): void {
  const type = serverOf(planner.state, role)?.type ?? "";
  if ((entry.shares ?? entry.users) !== undefined && !isFileServer(type))
    throw invalid(entry.shares ? "shares" : "users", "it needs 'template: file-server'");
  if ((entry.iscsiTargets ?? entry.iscsiDisks) !== undefined && type !== ISCSI_TARGET_SERVER)
    throw invalid(entry.iscsiTargets ? "iscsiTargets" : "iscsiDisks", "it needs 'template: iscsi-target'");
  if (isFileServer(type)) planFileServer(planner, at, role, entry);
  if (type === ISCSI_TARGET_SERVER) planIscsiServer(planner, at, role, entry);
}

/** The text, unless it is the stored secret. @param pairs each as NAME=SECRET */
function ifChanged(planner: Planner, pairs: unknown, name: string, text: string | undefined): string | undefined {
  const stored = ((pairs ?? []) as readonly string[]).find((pair) => pair.startsWith(`${name}=`));
  if (text === undefined || text === HIDDEN) return undefined;
  return stored === undefined || planner.admission.differs(stored.slice(name.length + 1), text) ? text : undefined;
}

function planFileServer(planner: Planner, at: FilePath, role: string, { users, shares }: ServerKeys): void {
  const values = () => serverOf(planner.state, role)!.privateProperties;
  each(planner, [...at, "users"], users, (path, user, entry) => {
    const present = readShareConfiguration(values()).users.find(({ name }) => same(name, user));
    if (present === undefined)
      return (requireValues(entry), run(planner, path, "share user add", { role, user, ...entry }));
    const passwordHash = ifChanged(planner, values()["Passwords"], present.name, entry.passwordHash);
    const changed = { ...compact({ passwordHash }), ...changedValues(present, { groups: entry.groups ?? [] }) };
    if (hasKeys(changed)) run(planner, path, "share user set", { role, user, ...changed });
  });
  each(planner, [...at, "shares"], shares, (path, share, entry) =>
    planShare(planner, path, role, share, entry, shares!),
  );
  const present = readShareConfiguration(values());
  for (const share of removed(planner, `share NAME of role ${role}`, shares, present.shares))
    run(planner, [...at, "shares"], "share remove", { role, share }, "its clients are disconnected; its files stay");
  for (const user of removed(planner, `user NAME of role ${role}`, users, present.users))
    run(planner, [...at, "users"], "share user remove", { role, user }, "the user can no longer log in");
}

function planShare(planner: Planner, at: FilePath, role: string, share: string, given: ShareEntry, all: object): void {
  const { renamedFrom = share, ...entry } = given;
  const server = () => serverOf(planner.state, role)!;
  const present = () => readShareConfiguration(server().privateProperties).shares;
  const find = (wanted: string) => present().find(({ name }) => same(name, wanted));
  const isInFile = (name: string): boolean => entryNamed({ ...all }, name) !== undefined;
  if (find(share) === undefined && find(renamedFrom) !== undefined)
    run(planner, at, "share rename", { role, share: renamedFrom, name: share }, "clients must connect to the new name");
  else if (find(renamedFrom) !== undefined && !isInFile(renamedFrom))
    throw invalid("renamedFrom", `both '${renamedFrom}' and '${share}' exist. Remove one of them, or this key`);
  const [root = ""] = shareRootsOf(providersOf(planner.state, server()));
  const relative = (entry.path ?? folderOf(share)).replace(/(?<=.)\/+$/, "");
  const path = relative.startsWith("/") ? relative : `${root}/${relative}`;
  const now = find(share);
  if (now === undefined) {
    const { protocol = "smb" } = entry;
    const twin = present().find((one) => one.path === path && one.protocol === protocol && !isInFile(one.name));
    if (twin !== undefined)
      throw invalid(
        "path",
        `the share '${twin.name}' has ${path}. If that is this one, add: renamed-from: ${twin.name}`,
      );
    return run(planner, at, "share add", { role, share, ...entry });
  }
  if ((entry.protocol ?? "smb") !== now.protocol || (entry.path !== undefined && path !== now.path))
    throw invalid("path", `the share exists as ${now.protocol} for ${now.path}. Give the new one another name`);
  const changed = changedValues(now, rightsOf(entry, now));
  if (hasKeys(changed)) run(planner, at, "share set", { role, share, ...changed }, "the new rights apply at once");
}

/** A share that the entry lacks keeps its SambaOptions, because some of them keep clients out. */
export function withOptionsOfOtherShares(wanted: RoleDocument, entry: RoleEntry, present?: RoleDocument): RoleDocument {
  const [name, server] = resourcesOf(wanted, isFileServer)[0] ?? [];
  const now = present?.resources?.[name ?? ""]?.properties;
  if (server === undefined || now === undefined || entry.template === undefined) return wanted;
  const [stated, stored] = [server.properties, now].map((bag) => (bag?.["SambaOptions"] ?? []) as readonly string[]);
  const others = readShareConfiguration(now)
    .shares.map((share) => share.name.toLowerCase())
    .filter((share) => !entryNamed(entry.shares, share) && !stated!.some((pair) => ownerOfOption(pair) === share));
  const all = [...stated!, ...stored!.filter((pair) => others.includes(ownerOfOption(pair) ?? ""))];
  const SambaOptions = isSame(all.toSorted(), stored!.toSorted()) ? stored! : all;
  const resources = { ...wanted.resources, [name!]: { ...server, properties: { ...server.properties, SambaOptions } } };
  return { ...wanted, resources };
}

function planIscsiServer(planner: Planner, at: FilePath, group: string, entry: ServerKeys): void {
  const values = () => serverOf(planner.state, group)!.privateProperties;
  each(planner, [...at, "iscsiTargets"], entry.iscsiTargets, (path, target, own) => {
    const present = readIscsiSettings(values()).targets.find(({ name }) => name === target);
    if (present === undefined) requireValues(own);
    const changed = present === undefined ? own : targetChanges(planner, present, own, values()["ChapSecrets"]);
    if (present !== undefined && !hasKeys(changed)) return;
    const effect = "removeInitiators" in changed ? "those initiators lose their sessions" : undefined;
    const input = { group, target, ...changed };
    const rehearsed = withChapChoice(input, present === undefined, () => REHEARSED_SECRET);
    run(planner, path, present === undefined ? "iscsi target add" : "iscsi target set", input, effect, rehearsed);
  });
  each(planner, [...at, "iscsiDisks"], entry.iscsiDisks, (path, disk, own) => {
    const present = readIscsiSettings(values()).disks.find(({ name }) => name === disk);
    if (present === undefined) return run(planner, path, "iscsi disk add", { group, disk, ...own });
    const [key] = Object.keys(changedValues({ ...present, thin: present.isThin }, { ...own, size: undefined }));
    if (key !== undefined)
      throw invalid(
        key,
        "the virtual disk exists with another value, which cannot be changed. Write the present value in the file",
      );
    const sizeBytes = readSize(own.size) ?? Infinity;
    if (sizeBytes < present.sizeBytes)
      planner.warn(path, `It keeps its larger size of ${writeSize(present.sizeBytes)}.`);
    if (sizeBytes > present.sizeBytes)
      run(planner, path, "iscsi disk grow", { group, disk, size: own.size }, "it cannot shrink again");
  });
  const { targets, disks } = readIscsiSettings(values());
  for (const disk of removed(planner, `iSCSI disk NAME of role ${group}`, entry.iscsiDisks, disks))
    run(planner, [...at, "iscsiDisks"], "iscsi disk remove", { group, disk }, "its initiators lose it; its file stays");
  for (const target of removed(planner, `iSCSI target NAME of role ${group}`, entry.iscsiTargets, targets))
    run(planner, [...at, "iscsiTargets"], "iscsi target remove", { group, target }, "its initiators are disconnected");
}

function targetChanges(planner: Planner, present: IscsiTarget, entry: IscsiTargetEntry, secrets: unknown) {
  const folded = (iqn: string): string => (/^iqn\./i.test(iqn) ? iqn.toLowerCase() : iqn);
  if (folded(entry.iqn ?? present.iqn) !== present.iqn)
    throw invalid(
      "iqn",
      `the target exists as ${present.iqn}, which cannot be changed. ` +
        "For another iSCSI name, add a target with another name",
    );
  const initiators = (entry.initiators ?? []).map(folded);
  // An entry without a user keeps the generated one. So no deleted line opens a target.
  const { chap, chapUser = chap === false ? "" : (present.chapUser ?? ""), mutualUser = "" } = entry;
  checkChapChoice(entry);
  // An older file would combine the former name with the present secret, which no initiator has.
  if (entry.chapSecret === HIDDEN && chapUser !== present.chapUser)
    throw lacksSecret("chapSecret", "its value is needed, because the target has another CHAP user, or none");
  if (entry.mutualSecret === HIDDEN && mutualUser !== present.mutualUser)
    throw lacksSecret("mutualSecret", "its value is needed, because the target answers with another name, or none");
  return compact({
    chap: (chap === true && chapUser === "") || undefined,
    addInitiators: initiators.filter((one) => !present.initiators.includes(one)),
    removeInitiators: present.initiators.filter((one) => !initiators.includes(one)),
    ...changedValues(
      { chapUser: present.chapUser ?? "", mutualUser: present.mutualUser ?? "" },
      { chapUser, mutualUser },
    ),
    chapSecret: ifChanged(planner, secrets, present.name, entry.chapSecret),
    mutualSecret: ifChanged(planner, secrets, present.name + MUTUAL, entry.mutualSecret),
  }) as Omit<InputOf<"iscsi target set">, "group" | "target">;
}
