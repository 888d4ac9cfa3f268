import { Option } from "commander";
import type { Command as Program } from "commander";
import { commandToAdd, driversOf, findDisk, unusedDisks, whyUnavailable } from "../../client/disk-choice.ts";
import type { DiskWish } from "../../client/disk-choice.ts";
import type { Command } from "../../model/commands/index.ts";
import { describeContent, DISK_DRIVER_NAMES, FILE_SYSTEMS } from "../../model/disks.ts";
import type { DiskView, GrownDisk } from "../../model/disks.ts";
import { invalid } from "../../model/errors.ts";
import { RBD_PREFIX } from "../../model/rbd.ts";
import { writeSize } from "../../model/sizes.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { asking, changing, print, printPlan, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { declaredCommands } from "../declared.ts";
import { list, table, talk } from "../output.ts";
import { addDisk, discover } from "./disk-add.ts";
import { replaceCopy, showDisk } from "./disk-copies.ts";
import { addImage, sizeOf, withCephOptions } from "./disk-create-rbd.ts";
import type { CephOptions } from "./disk-create-rbd.ts";
import { createCommand } from "./disk-create.ts";
import { fenceTestCommand } from "./fence-test.ts";

export function diskCommands(program: Program): void {
  const disk = program.command("disk").description("cluster disks: data that follows its role");
  asking(disk.command("list").description("list cluster disks"))
    .option("--available", "list the disks that could be added")
    .action((options: CommonOptions & { readonly available?: true }) =>
      options.available === true ? listAvailable(options) : listDisks(options),
    );
  asking(disk.command("show").argument("<name>").description("show a disk, with its copies and operations")).action(
    showDisk,
  );
  createCommand(disk);
  withCephOptions(
    changing(
      disk.command("add").argument("<name>").argument("<disk>", "its id, its device on a node, or rbd:POOL/IMAGE"),
    ),
  )
    .description("Make a disk a cluster disk. An empty one is formatted; an ext4 or XFS file system is kept")
    .addOption(new Option("--driver <name>", "default: the safest that the disk supports").choices(DISK_DRIVER_NAMES))
    .addOption(new Option("--file-system <type>", "default: ext4").choices(FILE_SYSTEMS))
    .option("--force", "erase what is on it")
    .action(add);
  changing(disk.command("grow").argument("<name>"))
    .description("Use the space that was added to a disk at the storage; its role keeps running")
    .option("--size <size>", "of a Ceph image: enlarge it to this size first, as 20G")
    .action(growDisk);
  changing(disk.command("replace").argument("<name>"))
    .description("Replace or rebuild one copy of a replicated disk; its role keeps running")
    .requiredOption("--copy <node:device>", "the new copy; the present device of a copy rebuilds that")
    .option("--from <node>", "the node whose copy is given up; default: the node of the new copy")
    .option("--force", "erase what is on the new device")
    .action(replaceCopy);
  changing(disk.command("remove").argument("<name>"))
    .description("Take an offline disk out of the cluster; its data stays on it")
    .action(remove);
  fenceTestCommand(disk);
  declaredCommands(disk);
}

async function listDisks(options: CommonOptions): Promise<void> {
  const disks = await (await connect(options)).ask("disk list");
  const rowOf = ({ name, state, role, ownerNode, driver, mountPoint, reachedBy, id }: DiskView): string[] => [
    name,
    state,
    role,
    ownerNode ?? "-",
    driver,
    mountPoint || "-",
    list(reachedBy),
    id,
  ];
  const heading = ["DISK", "STATE", "ROLE", "OWNER", "DRIVER", "MOUNT POINT", "REACHED BY", "ID"];
  const none = "There are no cluster disks. To see what could become one: muster disk list --available";
  print(
    options,
    disks,
    () => (disks.length === 0 ? none : table(heading, disks.map(rowOf))),
    () => disks.map(({ name }) => name),
  );
}

async function listAvailable(options: CommonOptions): Promise<void> {
  const client = await connect(options);
  const [nodes, taken] = await Promise.all([discover(client), client.ask("disk list")]);
  const disks = unusedDisks(nodes, taken);
  const rows = disks.map((disk) => [
    disk.id,
    writeSize(disk.sightings[0]!.sizeBytes),
    describeContent(disk.sightings[0]!.content),
    driversOf(disk)[0] ?? "-",
    list(disk.sightings.map(({ node, device }) => `${node}:${device}`)),
    whyUnavailable(disk) ?? "",
  ]);
  print(
    options,
    disks,
    () => table(["ID", "SIZE", "HOLDS", "DRIVER", "SEEN BY", "NOT USABLE"], rows),
    () => disks.map(({ id }) => id),
  );
  for (const { node } of nodes.filter((one) => one.disks === null)) talk(`${node} does not answer.`);
}

async function add(
  name: string,
  disk: string,
  options: ChangeOptions & CephOptions & Omit<DiskWish, "name" | "disk">,
): Promise<void> {
  if (disk.startsWith(RBD_PREFIX)) return addImage(name, disk, options);
  if (options.cephUser !== undefined || options.cephConf !== undefined)
    throw invalid("disk", "--ceph-user and --ceph-conf are only for rbd:POOL/IMAGE");
  const untilMs = monotonicMs() + timeoutMs(options);
  const client = await connect(options);
  const nodes = await discover(client);
  const { driver, fileSystem, force } = options;
  const command = commandToAdd(nodes, { name, disk, driver, fileSystem, force });
  const absent = nodes.filter((one) => one.disks?.some(({ id }) => id === command.id) !== true);
  const warnings = absent.map(({ node, disks }) =>
    disks === null
      ? `${node} did not answer, so it is not known whether it sees this disk. See: muster disk list`
      : `${node} does not see this disk, and cannot run a role that uses it`,
  );
  return addDisk(client, command, options, untilMs, warnings);
}

export async function growDisk(name: string, options: ChangeOptions & { readonly size?: string }): Promise<void> {
  const size = options.size === undefined ? undefined : { sizeBytes: String(sizeOf(options.size)) };
  const request = { query: { dryRun: String(options.dryRun === true), ...size }, timeoutMs: timeoutMs(options) };
  const client = await connect(options);
  const grown = await client.send<GrownDisk>("POST", `/v1/disks/${encodeURIComponent(name)}/grow`, request);
  const verb = options.dryRun === true ? "would fill" : "fills";
  print(options, grown, () => `The file system of disk '${grown.name}' ${verb} ${writeSize(grown.sizeBytes)}.`);
}

async function remove(name: string, options: ChangeOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const disk = await findDisk(client, name);
  const command: Command = { verb: "resource.delete", resource: disk.name };
  if (options.dryRun === true) return printPlan(options, await client.whatIf([{ what: "command", command }]));
  await client.command(command, { timeoutMs: limitMs });
  if (options.json === true) print(options, disk, () => disk.name);
  const reserved =
    disk.driver === "scsi" ? " So is its reservation: docs/how-to/disks.md shows how to clear that." : "";
  talk(`Removed disk '${disk.name}'. Its data is still on it.${reserved}`);
}
