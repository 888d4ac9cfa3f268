import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { checkLun } from "../../model/iscsi.ts";
import type { IscsiDiskView, IscsiTargetView } from "../../model/iscsi.ts";
import { readList } from "../../model/property-lists.ts";
import { writeSize } from "../../model/sizes.ts";
import { asking, print, printPlan, timeoutMs, until, waiting } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table, talk } from "../output.ts";
import { readSecret } from "../secrets.ts";

type IscsiCommand = Extract<Command, { readonly verb: `iscsi.${string}` }>;
type Given<Name extends string> = ChangeOptions & { readonly [Key in Name]?: string };
type ChapOptions = Given<"chapUser" | "chapSecretFile" | "mutualUser" | "mutualSecretFile">;

export function iscsiCommands(program: Program): void {
  const iscsi = program.command("iscsi").description("iSCSI targets: disks that a role serves to other machines");
  const target = iscsi.command("target").description("targets, and who may log in to them");
  const disk = iscsi.command("disk").description("virtual disks: files on the role's disk, served as LUNs");
  const about = (noun: Program, verb: string, words: string): Program =>
    waiting(noun.command(verb).argument("<role>").argument("<name>").description(words));
  asking(target.command("list").description("the targets of all roles")).action(listTargets);
  withChapOptions(about(target, "add", "Add a target to a role that was created with --template iscsi-target"))
    .option("--initiators <names>", "the iSCSI names of those that may log in, with commas")
    .option("--iqn <name>", "its iSCSI name; default: made of the names of the cluster, role and target")
    .action(addTarget);
  withChapOptions(about(target, "set", "Change who may log in to a target"))
    .option("--add-initiators <names>", "iSCSI names, with commas")
    .option("--remove-initiators <names>", "they lose their sessions and reservations at once")
    .action(setTarget);
  about(target, "remove", "Remove a target that has no virtual disks").action(removeTarget);
  asking(disk.command("list").description("the virtual disks of all roles")).action(listDisks);
  about(disk, "add", "Add a virtual disk to a target. If its file exists, its data is kept")
    .requiredOption("--target <name>", "the target that serves it")
    .requiredOption("--size <size>", "such as 20G")
    .option("--lun <number>", "default: the lowest that is free")
    .option("--thin", "allocate its space only when it is written")
    .action(addDisk);
  about(disk, "grow", "Enlarge a virtual disk while it is in use")
    .requiredOption("--size <size>", "the new size, such as 40G")
    .action(growDisk);
  about(disk, "remove", "Remove a virtual disk from its target at once. Its file is kept").action(removeDisk);
}

function withChapOptions(command: Program): Program {
  return command
    .option("--chap-user <name>", "initiators must log in with this name and the secret; '' turns CHAP off")
    .option("--chap-secret-file <file>", "its first line is the secret; - is the standard input")
    .option("--mutual-user <name>", "the target answers with this name and its own secret; '' turns that off")
    .option("--mutual-secret-file <file>", "its first line is the target's secret");
}

function chapOf({ chapUser, chapSecretFile, mutualUser, mutualSecretFile }: ChapOptions) {
  const read = (file: string | undefined, option: string): string | undefined =>
    file === undefined ? undefined : readSecret(file, option);
  return {
    chapUser,
    chapSecret: read(chapSecretFile, "--chap-secret-file"),
    mutualUser,
    mutualSecret: read(mutualSecretFile, "--mutual-secret-file"),
  };
}

function printList(
  options: CommonOptions,
  all: readonly (IscsiTargetView | IscsiDiskView)[],
  heading: readonly string[],
  rows: readonly (readonly string[])[],
  none: string,
): void {
  const problems = all.flatMap(({ name, problem }) => (problem === null ? [] : [`${name}: ${problem}`]));
  const text = (): string => (all.length === 0 ? none : [table(heading, rows), ...problems].join("\n"));
  print(options, all, text, () => all.map(({ name }) => name));
}

async function listTargets(options: CommonOptions): Promise<void> {
  const all = await (await connect(options)).ask("iscsi list");
  const rows = all.map((one) => [
    one.role,
    one.name,
    one.state,
    list(one.portals),
    one.iqn,
    one.chapUser === null ? "-" : `${one.chapUser}${one.mutualUser === null ? "" : " (mutual)"}`,
    list(one.initiators),
  ]);
  const heading = ["ROLE", "TARGET", "STATE", "PORTAL", "IQN", "CHAP", "INITIATORS"];
  printList(options, all, heading, rows, "There are no iSCSI targets. See: muster iscsi target add --help");
}

async function listDisks(options: CommonOptions): Promise<void> {
  const targets = await (await connect(options)).ask("iscsi list");
  const all = targets.flatMap(({ role, name, disks }) => disks.map((disk) => ({ role, target: name, ...disk })));
  const rows = all.map((one) => [
    one.role,
    one.name,
    one.state,
    one.target,
    String(one.lun),
    writeSize(one.sizeBytes) + (one.isThin ? " (thin)" : ""),
    one.wwid,
  ]);
  const heading = ["ROLE", "DISK", "STATE", "TARGET", "LUN", "SIZE", "WWID"];
  printList(options, all, heading, rows, "There are no virtual disks. See: muster iscsi disk add --help");
}

interface Change {
  /** What to say when it is done. It gets them as they are now, or as they were before their removal. */
  readonly said: (target: IscsiTargetView, disk: IscsiDiskView | undefined) => string;
  /** Takes the change back if the server cannot apply it. */
  readonly undo?: (client: ClusterClient, target: IscsiTargetView, before?: IscsiDiskView) => Promise<unknown>;
}

/** Sends the command, and waits until the server has applied it. */
async function change(command: IscsiCommand, options: ChangeOptions, { said, undo }: Change): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const role = (await client.ask("role show", command.group)).name;
  const ofRole = async (): Promise<IscsiTargetView[]> =>
    (await client.ask("iscsi list", undefined, { consistent: true })).filter((one) => one.role === role);
  const before = await ofRole();
  const { plan } = await client.command(command, { dryRun: options.dryRun === true, timeoutMs: limitMs });
  if (options.dryRun === true) return printPlan(options, plan!);
  const isApplied = (all: readonly IscsiTargetView[]): boolean => all.every(({ state }) => state !== "Pending");
  const after = await until(ofRole, (all) => options.wait === false || isApplied(all), limitMs);
  const diskIn = ({ disks }: IscsiTargetView): IscsiDiskView | undefined =>
    disks.find(({ name }) => "disk" in command && name === command.disk);
  const isMeant = (one: IscsiTargetView): boolean =>
    "disk" in command ? diskIn(one) !== undefined : one.name === command.target;
  const target = after.find(isMeant) ?? before.find(isMeant);
  if (target === undefined) throw invalid("name", "another administrator has removed it meanwhile");
  const subject = diskIn(target) ?? target;
  if (after.includes(target) && subject.state === "Failed") {
    await undo?.(client, target, before.map(diskIn).find(Boolean));
    const what = `'${subject.name}' cannot be served${undo === undefined ? "" : ", so nothing was changed"}`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", {
      what: `${what}: ${subject.problem}`,
      command: `muster events --role ${quoteWord(role)}`,
    });
  }
  if (options.json === true || options.output === "name") print(options, subject, () => subject.name);
  talk(said(target, diskIn(target)));
  if (subject.state === "Offline") talk(`It takes effect when the role is online: muster role start ${quoteWord(role)}`);
}

const namesOf = (text: string | undefined): string[] | undefined => (text === undefined ? undefined : readList(text));

function accessOf({ role, name, initiators }: IscsiTargetView): string {
  if (initiators.length > 0) return `These initiators may log in: ${list(initiators)}.`;
  return `No initiator may log in. To allow one: muster iscsi target set ${quoteWord(role)} ${name} --add-initiators IQN`;
}

function addTarget(group: string, target: string, options: ChapOptions & Given<"iqn" | "initiators">): Promise<void> {
  const fields = { iqn: options.iqn, initiators: namesOf(options.initiators), ...chapOf(options) };
  return change({ verb: "iscsi.addTarget", group, target, ...fields }, options, {
    said: (one) => `Added target '${target}' as ${one.iqn} on ${list(one.portals)}. ${accessOf(one)}`,
    undo: (client) => client.command({ verb: "iscsi.removeTarget", group, target }),
  });
}

function setTarget(
  group: string,
  target: string,
  options: ChapOptions & Given<"addInitiators" | "removeInitiators">,
): Promise<void> {
  const [addInitiators, removeInitiators] = [options.addInitiators, options.removeInitiators].map(namesOf);
  const fields = { addInitiators, removeInitiators, ...chapOf(options) };
  if (Object.values(fields).every((value) => value === undefined))
    throw invalid("options", "nothing to change was given. See: muster iscsi target set --help");
  return change({ verb: "iscsi.setTarget", group, target, ...fields }, options, {
    said: (one) => `Changed target '${target}'. ${accessOf(one)}`,
  });
}

function removeTarget(group: string, target: string, options: ChangeOptions): Promise<void> {
  return change({ verb: "iscsi.removeTarget", group, target }, options, { said: () => `Removed target '${target}'.` });
}

function addDisk(
  group: string,
  disk: string,
  options: Given<"lun"> & { readonly target: string; readonly size: string; readonly thin?: boolean },
): Promise<void> {
  const { target, size, thin } = options;
  const lun = options.lun === undefined ? undefined : checkLun(options.lun, "--lun");
  return change({ verb: "iscsi.addDisk", group, disk, target, size, lun, thin }, options, {
    said: (_, one) => `Added virtual disk '${disk}' as LUN ${one!.lun} of target '${target}', with WWID ${one!.wwid}.`,
    undo: (client) => client.command({ verb: "iscsi.removeDisk", group, disk }),
  });
}

function growDisk(group: string, disk: string, options: ChangeOptions & { readonly size: string }): Promise<void> {
  return change({ verb: "iscsi.growDisk", group, disk, size: options.size }, options, {
    said: (_, one) =>
      `Virtual disk '${disk}' has ${writeSize(one!.sizeBytes)}. On a Linux initiator, run: iscsiadm -m session --rescan`,
    // No command shrinks a disk, and its file has not grown.
    async undo(client, { resource }, before) {
      const entries = (await client.ask("resource show", resource)).privateProperties["VirtualDisks"] as string[];
      const entry = entries.find((one) => one.startsWith(`${disk} `))!;
      const former = entry.replace(/ size=\S+/, ` size=${writeSize(before!.sizeBytes)}`);
      const privateProperties = { "VirtualDisks-": [entry], "VirtualDisks+": [former] };
      await client.command({ verb: "resource.set", resource, privateProperties });
    },
  });
}

function removeDisk(group: string, disk: string, options: ChangeOptions): Promise<void> {
  return change({ verb: "iscsi.removeDisk", group, disk }, options, {
    said: (_, one) => `Removed virtual disk '${disk}'. To free its space, delete ${one!.file} on the role's node.`,
  });
}
