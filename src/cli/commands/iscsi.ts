import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { checkLun, ISCSI_TARGET_SERVER } from "../../model/iscsi.ts";
import type { IscsiDiskView, IscsiTargetView } from "../../model/iscsi.ts";
import { readList } from "../../model/property-lists.ts";
import { writeSize } from "../../model/sizes.ts";
import { asking, print, printPlan, timeoutMs, until, waiting } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table, talk } from "../output.ts";
import { newPassword } from "../password.ts";

type IscsiCommand = Extract<Command, { readonly verb: `iscsi.${string}` }>;
type WithoutGroup<One> = One extends unknown ? Omit<One, "group"> : never;
type Given<Name extends string = never> = ChangeOptions & { readonly [Key in Name | "role"]?: string };
type ChapOptions = Given<"chapUser" | "chapSecretFile" | "mutualUser" | "mutualSecretFile">;

export function iscsiCommands(program: Program): void {
  const iscsi = program.command("iscsi").description("iSCSI targets: disks that a role serves to other machines");
  const target = iscsi.command("target").description("targets, and who may log in to them");
  const disk = iscsi.command("disk").description("virtual disks: files on the role's disk, served as LUNs");
  const about = (noun: Program, verb: string, words: string): Program =>
    waiting(noun.command(verb).argument("<name>").description(words)).option("--role <name>", "if there are several");
  const listing = (noun: Program, words: string): Program =>
    asking(noun.command("list").description(words)).option("--role <name>", "only those of this role");
  listing(target, "list the targets of all roles").action(listTargets);
  withChapOptions(about(target, "add", "Add a target to a role that was created with --template iscsi-target"))
    .option("--initiators <names>", "the iSCSI names of those that may log in, comma-separated")
    .option("--iqn <name>", "its iSCSI name; default: made of the names of the cluster, role and target")
    .action(addTarget);
  withChapOptions(about(target, "set", "Change who may log in to a target"))
    .option("--add-initiators <names>", "iSCSI names, with commas")
    .option("--remove-initiators <names>", "they lose their sessions and reservations at once")
    .action(setTarget);
  about(target, "remove", "Remove a target that has no virtual disks").action(removeTarget);
  listing(disk, "list the virtual disks of all roles").action(listDisks);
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
    .option("--chap-secret-file <file>", "its first line is the secret; - for standard input; default: ask")
    .option("--mutual-user <name>", "the target answers with this name and its own secret; '' turns that off")
    .option("--mutual-secret-file <file>", "its first line is the target's secret");
}

async function chapOf({ chapUser, chapSecretFile, mutualUser, mutualSecretFile }: ChapOptions) {
  const read = (kind: string, user = "", file?: string): Promise<string> | undefined =>
    user === "" && file === undefined ? undefined : newPassword(file, `--${kind}-secret-file`, `${kind} secret`);
  return {
    chapUser,
    chapSecret: await read("chap", chapUser, chapSecretFile),
    mutualUser,
    mutualSecret: await read("mutual", mutualUser, mutualSecretFile),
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

async function targetsOf(options: Given): Promise<readonly IscsiTargetView[]> {
  const client = await connect(options);
  const all = await client.ask("iscsi list");
  if (options.role === undefined) return all;
  const [wanted] = await serverRoles(client, options.role);
  return all.filter(({ role }) => role === wanted);
}

async function listTargets(options: Given): Promise<void> {
  const all = await targetsOf(options);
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

async function listDisks(options: Given): Promise<void> {
  const targets = await targetsOf(options);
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

/** The role of --role, or else all. @throws MusterError if there is none */
async function serverRoles(client: ClusterClient, given?: string): Promise<string[]> {
  const servers = (await client.ask("resource list")).filter(({ type }) => type === ISCSI_TARGET_SERVER);
  const roles = servers.map(({ group }) => group).filter((role) => given === undefined || same(role, given));
  if (roles.length === 0)
    throw invalid(
      "--role",
      `${given === undefined ? "there is no" : `'${given}' is not an`} ${ISCSI_TARGET_SERVER}. To create one: ` +
        "muster role create san --template iscsi-target --disk DISK --address ADDRESS",
    );
  return roles;
}

/** The role of --role; otherwise the only one, or the only one that has what the command is about. */
async function chooseRole(client: ClusterClient, command: WithoutGroup<IscsiCommand>, given?: string): Promise<string> {
  const roles = await serverRoles(client, given);
  const having = (await client.ask("iscsi list")).filter(({ name, disks }) =>
    "target" in command ? name === command.target : disks.some((one) => one.name === command.disk),
  );
  if (roles.length === 1) return roles[0]!;
  if (having.length === 1 && command.verb !== "iscsi.target-add") return having[0]!.role;
  throw invalid("--role", `specify which ${ISCSI_TARGET_SERVER}: ${list(roles)}`);
}

interface Subject {
  readonly target: IscsiTargetView;
  readonly disk?: IscsiDiskView | undefined;
}

function subjectOf(command: WithoutGroup<IscsiCommand>, all: readonly IscsiTargetView[]): Subject | undefined {
  if (!("disk" in command)) return all.filter(({ name }) => name === command.target).map((target) => ({ target }))[0];
  const disks = all.flatMap((target) => target.disks.map((disk) => ({ target, disk })));
  return disks.find(({ disk }) => disk.name === command.disk);
}

interface Change {
  /** The success message. It gets the subject as it is now, or as it was before its removal. */
  readonly said: (subject: Subject) => string;
  /** Takes the change back if the server cannot apply it. */
  readonly undo?: (now: Subject, before: Subject | undefined, client: ClusterClient) => Command | Promise<Command>;
}

/** Sends the command, and waits until the server has applied it. */
async function change(command: WithoutGroup<IscsiCommand>, options: Given, { said, undo }: Change): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const group = await chooseRole(client, command, options.role);
  const ofRole = async (): Promise<IscsiTargetView[]> =>
    (await client.ask("iscsi list", undefined, { consistent: true })).filter(({ role }) => role === group);
  const before = subjectOf(command, await ofRole());
  const dryRun = options.dryRun === true;
  const { plan } = await client.command({ ...command, group }, { dryRun, timeoutMs: limitMs });
  if (dryRun) return printPlan(options, plan!);
  const notAsAsked = (what: string): MusterError =>
    new MusterError("MUSTER_NOT_AS_ASKED", { what, command: `muster why ${quoteWord(group)}` });
  const isApplied = (all: readonly IscsiTargetView[]): boolean =>
    options.wait === false || all.every(({ state }) => state !== "Pending");
  const after = await until(ofRole, isApplied, limitMs).catch((error: unknown) => {
    const isLate = error instanceof MusterError && error.code === "MUSTER_TIMEOUT";
    throw isLate ? notAsAsked(`The change is stored, but role '${group}' has not confirmed it.`) : error;
  });
  const now = subjectOf(command, after);
  const subject = now ?? before;
  if (subject === undefined) throw notAsAsked("Another command has removed it meanwhile.");
  const shown = subject.disk ?? subject.target;
  if (now !== undefined && shown.state === "Failed") {
    if (undo !== undefined) await client.command(await undo(now, before, client));
    throw notAsAsked(`${undo === undefined ? "" : "Nothing was changed. "}'${shown.name}': ${shown.problem}`);
  }
  if (options.json === true || options.output === "name") print(options, shown, () => shown.name);
  talk(said(subject));
  if (shown.state === "Offline") talk(`Role '${group}' is not online. The change applies at its start.`);
}

const namesOf = (text: string | undefined): string[] | undefined => (text === undefined ? undefined : readList(text));

function accessOf({ name, initiators, chapUser }: IscsiTargetView): string {
  const how = chapUser === null ? "without CHAP" : `as '${chapUser}'`;
  if (initiators.length > 0) return `These initiators may log in ${how}: ${list(initiators)}.`;
  return `No initiator may log in. To allow one: muster iscsi target set ${name} --add-initiators IQN`;
}

async function addTarget(name: string, options: ChapOptions & Given<"iqn" | "initiators">): Promise<void> {
  const fields = { iqn: options.iqn, initiators: namesOf(options.initiators), ...(await chapOf(options)) };
  await change({ verb: "iscsi.target-add", target: name, ...fields }, options, {
    said: ({ target }) => `Added target '${name}' as ${target.iqn} on ${list(target.portals)}. ${accessOf(target)}`,
    undo: ({ target }) => ({ verb: "iscsi.target-remove", group: target.role, target: name }),
  });
}

async function setTarget(name: string, options: ChapOptions & Given<`${"add" | "remove"}Initiators`>): Promise<void> {
  const [addInitiators, removeInitiators] = [options.addInitiators, options.removeInitiators].map(namesOf);
  if (addInitiators?.length === 0 || removeInitiators?.length === 0)
    throw invalid(`--${addInitiators?.length === 0 ? "add" : "remove"}-initiators`, "give at least one iSCSI name");
  const fields = { addInitiators, removeInitiators, ...(await chapOf(options)) };
  if (Object.values(fields).every((value) => value === undefined))
    throw invalid("options", "nothing to change was given. See: muster iscsi target set --help");
  await change({ verb: "iscsi.target-set", target: name, ...fields }, options, {
    said: ({ target }) => `Changed target '${name}'. ${accessOf(target)}`,
  });
}

function removeTarget(name: string, options: Given): Promise<void> {
  return change({ verb: "iscsi.target-remove", target: name }, options, { said: () => `Removed target '${name}'.` });
}

function addDisk(
  name: string,
  options: Given<"lun"> & { readonly target: string; readonly size: string; readonly thin?: boolean },
): Promise<void> {
  const { target, size, thin } = options;
  const lun = options.lun === undefined ? undefined : checkLun(options.lun, "--lun");
  return change({ verb: "iscsi.disk-add", disk: name, target, size, lun, thin }, options, {
    said: ({ disk }) => `Added virtual disk '${name}' as LUN ${disk!.lun} of '${target}', with WWID ${disk!.wwid}.`,
    undo: (now) => ({ verb: "iscsi.disk-remove", group: now.target.role, disk: name }),
  });
}

function growDisk(name: string, options: Given & { readonly size: string }): Promise<void> {
  return change({ verb: "iscsi.disk-grow", disk: name, size: options.size }, options, {
    said: ({ disk }) =>
      `Virtual disk '${name}' has ${writeSize(disk!.sizeBytes)}. On a Linux initiator: iscsiadm -m session --rescan`,
    // No command shrinks a disk, and its file has not grown.
    async undo({ target: { resource } }, before, client) {
      const entries = (await client.ask("resource show", resource)).privateProperties["VirtualDisks"] as string[];
      const entry = entries.find((one) => one.startsWith(`${name} `))!;
      const former = entry.replace(/ size=\S+/, ` size=${writeSize(before!.disk!.sizeBytes)}`);
      return {
        verb: "resource.set",
        resource,
        privateProperties: { "VirtualDisks-": [entry], "VirtualDisks+": [former] },
      };
    },
  });
}

function removeDisk(name: string, options: Given): Promise<void> {
  return change({ verb: "iscsi.disk-remove", disk: name }, options, {
    said: ({ disk }) =>
      `Removed virtual disk '${name}'. To free its space, delete ${disk!.file ?? "its file"} on the role's node.`,
  });
}
