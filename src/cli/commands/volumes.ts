import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { invalid } from "../../model/errors.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import { findVolume } from "../../model/storage/disk-choice.ts";
import type { VolumeView } from "../../model/storage/volumes.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { asking, print } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table } from "../output.ts";
import { printResult, procedureCommands } from "../procedures.ts";

export function volumeCommands(program: Program): void {
  const volume = program.command("volume").description("shared volumes: one directory tree on all nodes");
  asking(volume.command("list").description("list the shared volumes")).action(listVolumes);
  asking(volume.command("show").argument("<name>").description("show a volume, with its state on each node")).action(
    show,
  );
  procedureCommands(volume, {
    "volume add": {
      define: (command) => command.argument("[disk]", "an unused cluster disk, or with --size a new one"),
      fields: (options, [disk]) => {
        if (disk !== undefined && options["disk"] !== undefined) throw invalid("--disk", "the disk is given twice");
        return disk === undefined ? {} : { disk };
      },
      print: printVolume,
    },
    "volume move": { print: printVolume },
    "volume maintenance": { print: printVolume },
    "volume resume": { print: printVolume },
  });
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
  const none = "There are no shared volumes. To create one in a pool: muster volume add NAME --size 100G";
  print(
    options,
    volumes,
    () => (rows.length === 0 ? none : table(heading, rows)),
    () => volumes.map(({ name }) => name),
  );
}

async function show(name: string, options: CommonOptions): Promise<void> {
  const volume = findVolume(await (await connect(options)).ask("volume list"), name);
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

/** With --json, the volume as it is after the wait. */
async function printVolume(outcome: ProcedureOutcome, options: ChangeOptions, client: ClusterClient): Promise<void> {
  const isWanted = options.json === true && options.dryRun !== true;
  printResult(
    isWanted ? { ...outcome, object: findVolume(await client.ask("volume list"), outcome.name) } : outcome,
    options,
  );
}
