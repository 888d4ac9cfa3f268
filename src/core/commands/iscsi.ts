import { invalid, MusterError } from "../../model/errors.ts";
import { hashText, printHash } from "../../model/hash.ts";
import { checkChapUser, checkDiskSize, checkIqn, checkIscsiName, checkLun, MUTUAL } from "../../model/storage/iscsi.ts";
import { ISCSI_TARGET_SERVER, readIscsiSettings, writeIscsiSettings } from "../../model/storage/iscsi.ts";
import type { IscsiDisk, IscsiSettings, IscsiTarget } from "../../model/storage/iscsi.ts";
import { muster } from "../../model/text/quote.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { iscsiServers } from "../state/iscsi.ts";
import { findGroup } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { setResource } from "./resources.ts";

export const iscsiHandlers = {
  "iscsi.target-add": editing(addTarget),
  "iscsi.target-set": editing(setTarget),
  "iscsi.target-remove": editing(removeTarget),
  "iscsi.disk-add": editing(addDisk),
  "iscsi.disk-grow": editing(growDisk),
  "iscsi.disk-remove": editing(removeDisk),
} satisfies Partial<Handlers>;

/** LIO's naming authority, which its own tools also use for the names that they generate. */
const IQN_PREFIX = "iqn.2003-01.org.linux-iscsi";

interface Editing extends Configuring {
  readonly role: string;
  readonly settings: IscsiSettings;
}

function editing<Of extends { readonly group: string }>(edit: (editing: Editing, command: Of) => IscsiSettings) {
  return (configuring: Configuring, command: Of): Reaction => {
    const { state } = configuring;
    const { id, name: role } = findGroup(state, command.group);
    const server = state
      .resourceIdsOf(id)
      .map((one) => state.tables.resources.get(one)!)
      .find(({ type }) => type === ISCSI_TARGET_SERVER);
    if (server === undefined)
      throw invalid(
        "group",
        `role '${role}' has no ${ISCSI_TARGET_SERVER}. ` +
          "To create one: muster role create NAME --template iscsi-target --disk DISK --address ADDRESS",
      );
    const settings = readIscsiSettings(server.privateProperties);
    const privateProperties = writeIscsiSettings(edit({ ...configuring, role, settings }, command));
    // The limits and the rules between entries are checked there.
    readIscsiSettings(privateProperties);
    return setResource(configuring, { verb: "resource.set", resource: server.id, privateProperties });
  };
}

function named<One extends { readonly name: string }>(
  { role }: Editing,
  all: readonly One[],
  noun: "target" | "disk",
  name: string,
): One {
  const found = all.find((one) => one.name === name);
  if (found === undefined) throw new MusterError("MUSTER_ISCSI_NOT_FOUND", { field: noun, noun, name, role });
  return found;
}

function freeName(all: readonly { readonly name: string }[], field: string, value: unknown): string {
  const name = checkIscsiName(value, field);
  if (all.some((one) => one.name === name)) throw new MusterError("MUSTER_NAME_IN_USE", { field, name });
  return name;
}

function initiatorsOf(value: unknown, field: string): string[] {
  if (value !== undefined && !Array.isArray(value)) throw invalid(field, "a list of iSCSI names is required");
  return (value ?? []).map((one: unknown) => checkIqn(one, field));
}

function addTarget({ state, role, settings }: Editing, command: CommandOf<"iscsi.target-add">): IscsiSettings {
  const name = freeName(settings.targets, "target", command.target);
  const word = (text: string): string => text.toLowerCase().replace(/[^a-z\d]+/g, "-");
  const cluster = state.tables.cluster.get(ONLY)!.name;
  const iqn = checkIqn(command.iqn ?? `${IQN_PREFIX}.${word(cluster)}:${word(role)}.${name}`, "iqn");
  if (iscsiServers(state).some((other) => other.settings.targets.some((one) => one.iqn === iqn)))
    throw new MusterError("MUSTER_NAME_IN_USE", { field: "iqn", name: iqn });
  const initiators = [...new Set(initiatorsOf(command.initiators, "initiators"))];
  // The core cannot generate a secret. The procedure does.
  if (command.chapUser === undefined)
    throw invalid(
      "chapUser",
      'give a user and a secret, or "" for no CHAP. To generate them: ' +
        muster`iscsi target add ${name} --role ${role}`,
    );
  const target = { name, iqn, initiators, chapUser: null, mutualUser: null, secretVersion: 0 };
  return withChap({ ...settings, targets: [...settings.targets, target] }, target, command);
}

function setTarget(editing: Editing, command: CommandOf<"iscsi.target-set">): IscsiSettings {
  const target = named(editing, editing.settings.targets, "target", command.target);
  const removed = initiatorsOf(command.removeInitiators, "removeInitiators");
  const absent = removed.find((one) => !target.initiators.includes(one));
  if (absent !== undefined)
    throw invalid("removeInitiators", `${absent} is not an initiator of this target. See: muster iscsi target list`);
  const added = initiatorsOf(command.addInitiators, "addInitiators");
  const both = added.find((one) => removed.includes(one));
  if (both !== undefined) throw invalid("addInitiators", `${both} cannot be added and removed at once`);
  const kept = target.initiators.filter((one) => !removed.includes(one));
  const initiators = [...new Set([...kept, ...added])];
  return withChap(editing.settings, { ...target, initiators }, command);
}

type Chap = Pick<CommandOf<"iscsi.target-set">, "chapUser" | "chapSecret" | "mutualUser" | "mutualSecret">;

/** The settings with this target in place of the one of its name. What the command does not mention stays. */
function withChap(settings: IscsiSettings, target: IscsiTarget, command: Chap): IscsiSettings {
  const secrets = new Map(settings.secrets);
  const userOf = (kind: "chap" | "mutual", key: string, given: string | undefined): string | null => {
    const field = `${kind}User` as const;
    const user = given === undefined ? target[field] : given === "" ? null : checkChapUser(given, field);
    const secret = command[`${kind}Secret`];
    if (secret !== undefined && user === null) throw invalid(field, "a secret needs a user name");
    if (secret !== undefined) secrets.set(key, secret);
    if (user === null) secrets.delete(key);
    else if (!secrets.has(key)) throw invalid(`${kind}Secret`, "a CHAP user needs a secret");
    return user;
  };
  const chapUser = userOf("chap", target.name, command.chapUser);
  const mutualUser = userOf("mutual", target.name + MUTUAL, command.mutualUser ?? (chapUser === null ? "" : undefined));
  if (mutualUser !== null && chapUser === null) throw invalid("mutualUser", "mutual CHAP needs a CHAP user too");
  // Equal secrets are equal when encrypted, so this also finds one that an earlier command has set.
  const hasSecret = (command.chapSecret ?? command.mutualSecret) !== undefined;
  if (hasSecret && mutualUser !== null && secrets.get(target.name) === secrets.get(target.name + MUTUAL))
    throw invalid("mutualSecret", "it must differ from the secret of the initiators");
  const secretVersion = target.secretVersion + Number(hasSecret);
  const changed = { ...target, chapUser, mutualUser, secretVersion };
  return { ...settings, secrets, targets: settings.targets.map((one) => (one.name === target.name ? changed : one)) };
}

function removeTarget(editing: Editing, command: CommandOf<"iscsi.target-remove">): IscsiSettings {
  const { settings, role } = editing;
  const target = named(editing, settings.targets, "target", command.target);
  const disk = settings.disks.find((one) => one.target === target.name);
  if (disk !== undefined)
    throw invalid("target", `it has a virtual disk. Run: ${muster`iscsi disk remove ${disk.name} --role ${role}`}`);
  const { secrets } = withChap(settings, target, { chapUser: "" });
  return { ...settings, secrets, targets: settings.targets.filter((one) => one !== target) };
}

function addDisk(editing: Editing, command: CommandOf<"iscsi.disk-add">): IscsiSettings {
  const { state, stamp, settings } = editing;
  const name = freeName(settings.disks, "disk", command.disk);
  const target = named(editing, settings.targets, "target", command.target).name;
  const taken = settings.disks.filter((one) => one.target === target).map(({ lun }) => lun);
  let lun = command.lun === undefined ? 0 : checkLun(command.lun, "lun");
  if (command.lun !== undefined && taken.includes(lun)) throw invalid("lun", `target '${target}' has a LUN ${lun}`);
  while (taken.includes(lun)) lun++;
  // The seed includes the time, so that a cluster that is restored from a backup does not repeat a serial number.
  const seed = `${state.tables.cluster.get(ONLY)!.id} ${stamp.epoch}.${stamp.index} ${stamp.wallTimeMs}`;
  const serial = printHash(hashText(`1 ${seed}`)) + printHash(hashText(`2 ${seed}`));
  const sizeBytes = checkDiskSize(command.size, "size");
  const disk: IscsiDisk = { name, target, lun, sizeBytes, serial, isThin: command.thin === true };
  return { ...settings, disks: [...settings.disks, disk] };
}

function growDisk(editing: Editing, command: CommandOf<"iscsi.disk-grow">): IscsiSettings {
  const { settings } = editing;
  const disk = named(editing, settings.disks, "disk", command.disk);
  const sizeBytes = checkDiskSize(command.size, "size");
  if (sizeBytes < disk.sizeBytes)
    throw invalid("size", `'${disk.name}' has ${writeSize(disk.sizeBytes)}, and a virtual disk cannot shrink`);
  return { ...settings, disks: settings.disks.map((one) => (one === disk ? { ...disk, sizeBytes } : one)) };
}

function removeDisk(editing: Editing, command: CommandOf<"iscsi.disk-remove">): IscsiSettings {
  const { settings } = editing;
  const disk = named(editing, settings.disks, "disk", command.disk);
  return { ...settings, disks: settings.disks.filter((one) => one !== disk) };
}
