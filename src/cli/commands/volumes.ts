import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { findDisk } from "../../client/disk-choice.ts";
import { expectedOf } from "../../client/settle.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { readTexts } from "../../model/procedures/field.ts";
import { procedures } from "../../model/procedures/index.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { writeSize } from "../../model/sizes.ts";
import type { VolumeView } from "../../model/volumes.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { asking, changing, print, printPlan, timeoutMs, waiting } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table, talk } from "../output.ts";
import { runProcedure } from "../procedures.ts";
import { settle } from "../settle.ts";
import type { Sent } from "../settle.ts";

const ASK_EVERY_MS = 200;

export function volumeCommands(program: Program): void {
  const volume = program.command("volume").description("shared volumes: one directory tree on all nodes");
  const about = (verb: string, words: string): Program => volume.command(verb).argument("<name>").description(words);
  asking(volume.command("list").description("list the shared volumes")).action(listVolumes);
  asking(about("show", "show a volume, with its state on each node")).action(show);
  waiting(volume.command("add").argument("[disk]", "a cluster disk in Available Storage"))
    .option("--ceph-user <name>", "Ceph's user, without 'client.'; default: muster")
    .option("--ceph-conf <path>", "on the nodes; default: /etc/ceph/ceph.conf")
    .description("Mount a cluster disk or a CephFS on all nodes, at /ClusterStorage/NAME. Its files are kept")
    .option("--disk <name>", "the same as the argument")
    .option("--cephfs <name>", "a file system of Ceph, instead of a disk")
    .option("--name <name>", "of the volume; default: that of the disk or file system")
    .option("--network <names>", "for the traffic of a disk, in this order: A,B; default: the links")
    .action(add);
  waiting(about("move", "Move the coordinator of a volume. Its I/O pauses for a moment"))
    .option("--to <node>", "default: the best other node")
    .action(move);
  waiting(about("maintenance", "Stop the roles that use a volume, and unmount it on all nodes")).action(suspend);
  waiting(about("resume", "Take a volume out of maintenance, and start its roles again")).action(resume);
  changing(about("grow", "Use the space that was added to the disk of a volume; it stays mounted"))
    .option("--size <size>", "of a Ceph image: enlarge it to this size first, as 20G")
    .action(grow);
  changing(about("remove", "Unmount a volume, and return its disk to Available Storage. Its files are kept")).action(
    remove,
  );
}

/** Names of volumes are those of directories, so their case counts. @throws MusterError if there is no such volume */
export async function findVolume(client: ClusterClient, name: string): Promise<VolumeView> {
  const found = (await client.ask("volume list")).find((one) => one.name === name);
  if (found === undefined) throw new MusterError("MUSTER_VOLUME_NOT_FOUND", { name });
  return found;
}

function spaceOf({ sizeBytes, freePercent }: VolumeView): string[] {
  if (sizeBytes === null) return ["-", "-"];
  // A file system has an odd size, which would be written in K.
  const unit = 1024 ** (sizeBytes < 10 * 1024 ** 3 ? 2 : 3);
  return [writeSize(Math.round(sizeBytes / unit) * unit), `${freePercent} %`];
}

async function listVolumes(options: CommonOptions): Promise<void> {
  const volumes = await (await connect(options)).ask("volume list");
  const rows = volumes.map((one) => [
    one.name,
    one.isInMaintenance ? "Maintenance" : one.state,
    one.coordinator ?? "-",
    list(one.nodes.filter(({ state }) => state === "Active").map(({ node }) => node)),
    ...spaceOf(one),
    list(one.usedBy),
  ]);
  const heading = ["VOLUME", "STATE", "COORDINATOR", "ACTIVE ON", "SIZE", "FREE", "USED BY"];
  const none = "There are no shared volumes. To make one of a cluster disk: muster volume add DISK";
  print(
    options,
    volumes,
    () => (rows.length === 0 ? none : table(heading, rows)),
    () => volumes.map(({ name }) => name),
  );
}

async function show(name: string, options: CommonOptions): Promise<void> {
  const volume = await findVolume(await connect(options), name);
  const [size, free] = spaceOf(volume);
  const lines = [
    `Volume '${volume.name}' is ${volume.state}. ${volume.reason}`,
    `Path: ${volume.path}`,
    `Coordinator: ${volume.coordinator ?? "-"} (role '${volume.role}')`,
    `Storage: ${volume.disk === null ? volume.engine : `disk '${volume.disk}'`}, size ${size}, free ${free}`,
    `Used by: ${list(volume.usedBy)}`,
    "",
    table(
      ["NODE", "STATE", "REASON"],
      volume.nodes.map(({ node, state, reason }) => [node, state, reason]),
    ),
  ];
  print(
    options,
    volume,
    () => lines.join("\n"),
    () => [volume.name],
  );
}

/** Sends the command and waits for it. @returns whether it has waited: not with --dry-run or --no-wait */
async function carryOut(
  client: ClusterClient,
  command: Command,
  options: ChangeOptions,
  wanted: Pick<Sent, "settled" | "noun" | "name"> & { readonly node?: string | undefined },
): Promise<boolean> {
  const limitMs = timeoutMs(options);
  const before = (await expectedOf(client, command))?.before ?? [];
  const { at, plan } = await client.command(command, { dryRun: options.dryRun === true, timeoutMs: limitMs });
  if (options.dryRun === true) printPlan(options, plan!);
  if (options.dryRun === true || options.wait === false) return false;
  await settle(client, { ...wanted, node: wanted.node ?? null, before, at }, monotonicMs() + limitMs, talk);
  return true;
}

/** Waits until each node that is up has mounted the volume or knows why it cannot, and prints the result. */
async function reportMounts(client: ClusterClient, name: string, options: ChangeOptions): Promise<void> {
  const isSettled = ({ state, reason }: VolumeView["nodes"][number]): boolean =>
    state === "Active" || (state === "Unavailable" && !/^It(s server)? is not (mounted|online)/.test(reason));
  let volume = await findVolume(client, name);
  for (const untilMs = monotonicMs() + timeoutMs(options); !volume.nodes.every(isSettled) && monotonicMs() < untilMs;) {
    await sleepMs(ASK_EVERY_MS);
    volume = await findVolume(client, name);
  }
  for (const { node, state, reason } of volume.nodes)
    if (state !== "Active") talk(`On ${node}, it is ${state}. ${reason}`);
  if (volume.state !== "Active")
    throw new MusterError("MUSTER_NOT_AS_ASKED", {
      what: `Volume '${name}' is not active on any node.`,
      command: `muster volume show ${name}`,
    });
  if (options.json === true || options.output === "name") print(options, volume, () => name);
  talk(`Volume '${name}' is at ${volume.path}, with ${volume.coordinator} as its coordinator. ${volume.reason}`);
}

async function add(
  argument: string | undefined,
  options: ChangeOptions &
    Pick<InputOf<"disk add">, "cephUser" | "cephConf"> &
    Readonly<Partial<Record<"name" | "disk" | "cephfs" | "network", string>>>,
): Promise<void> {
  if (argument !== undefined && options.disk !== undefined) throw invalid("--disk", "the disk is given twice");
  const given = argument ?? options.disk;
  const client = await connect(options);
  const { cephfs, network, cephUser, cephConf } = options;
  const disk = given === undefined ? undefined : (await findDisk(client, given)).name;
  const name = options.name ?? disk ?? cephfs;
  if (name === undefined) throw invalid("disk", "give either a cluster disk or a file system of Ceph (--cephfs)");
  const wanted = { settled: "online", noun: "role", name: `${name} volume` } as const;
  if (await carryOut(client, { verb: "volume.add", disk, cephfs, name, network, cephUser, cephConf }, options, wanted))
    await reportMounts(client, name, options);
}

async function move(name: string, options: ChangeOptions & { readonly to?: string }): Promise<void> {
  const client = await connect(options);
  const { role } = await findVolume(client, name);
  const command: Command = {
    verb: "group.move",
    group: role,
    ...(options.to === undefined ? {} : { node: options.to }),
  };
  if (await carryOut(client, command, options, { settled: "moved", noun: "role", name: role, node: options.to }))
    await reportMounts(client, name, options);
}

async function suspend(name: string, options: ChangeOptions): Promise<void> {
  const client = await connect(options);
  const { server } = await findVolume(client, name);
  const wanted = { settled: "offline", noun: "resource", name: server } as const;
  if (!(await carryOut(client, { verb: "resource.offline", resource: server }, options, wanted))) return;
  if (options.json === true) print(options, await findVolume(client, name), () => name);
  talk(`Volume '${name}' is unmounted on all nodes. To mount it again: muster volume resume ${name}`);
}

async function resume(name: string, options: ChangeOptions): Promise<void> {
  const client = await connect(options);
  const { role } = await findVolume(client, name);
  if (
    await carryOut(client, { verb: "group.online", group: role }, options, {
      settled: "online",
      noun: "role",
      name: role,
    })
  )
    await reportMounts(client, name, options);
}

async function grow(name: string, options: ChangeOptions & { readonly size?: string }): Promise<void> {
  const client = await connect(options);
  const { disk } = await findVolume(client, name);
  if (disk === null) throw invalid("name", `volume '${name}' is not on a cluster disk. It grows with Ceph`);
  const sizeBytes = options.size && readTexts([options.size], procedures["disk grow"].fields.sizeBytes, "--size");
  await runProcedure(client, "disk grow", { resource: disk, sizeBytes: sizeBytes as number | undefined }, options);
}

async function remove(name: string, options: ChangeOptions): Promise<void> {
  const client = await connect(options);
  const volume = await findVolume(client, name);
  const stop: Command = { verb: "group.offline", group: volume.role };
  const removal: Command = { verb: "volume.remove", volume: name };
  // A removal that would be refused must not stop the volume.
  const plan = await client.whatIf([stop, removal].map((command) => ({ what: "command", command })));
  if (options.dryRun === true) return printPlan(options, plan);
  await carryOut(client, stop, options, { settled: "offline", noun: "role", name: volume.role });
  await client.command(removal);
  if (options.json === true) print(options, volume, () => name);
  const rest =
    volume.disk === null ? "" : ` Its files are still on the disk: muster disk show ${quoteWord(volume.disk)}`;
  talk(`Removed volume '${name}'.${rest}`);
}
