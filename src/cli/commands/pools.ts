import type { Command as Program } from "commander";
import type { PoolView } from "../../model/pools/records.ts";
import { writeDuration } from "../../model/text/durations.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { declaredCommands } from "../declared.ts";
import { list, table } from "../output.ts";
import { procedureCommands } from "../procedures.ts";

export function poolCommands(program: Program): void {
  const pool = program.command("pool").description("storage pools: give the disks once, then ask for sizes");
  asking(pool.command("list").description("list the pools, with their space and redundancy")).action(listPools);
  asking(pool.command("show").argument("<name>").description("show a pool, with its devices and disks")).action(
    showPool,
  );
  procedureCommands(pool);
  declaredCommands(pool);
}

const sizeText = (bytes: number | null): string => (bytes === null ? "-" : roundedSize(bytes));

function redundancyOf({ kind, disks }: PoolView): string {
  const whole = disks.filter(({ copies }) => copies.every(({ state }) => state === "Complete"));
  return kind === "ceph" ? "by Ceph" : `${whole.length} of ${disks.length} disks`;
}

async function listPools(options: CommonOptions): Promise<void> {
  const pools = await (await connect(options)).ask("pool list");
  const rows = pools.map((one) => [
    one.name,
    one.state,
    one.cephPool === null ? list(one.members.map(({ node }) => node)) : `rbd:${one.cephPool}`,
    ...[one.sizeBytes, one.usedBytes, one.promisedBytes, one.availableBytes].map(sizeText),
    redundancyOf(one),
  ]);
  const heading = ["POOL", "STATE", "ON", "SIZE", "USED", "PROMISED", "LARGEST NEW DISK", "REDUNDANT"];
  const none = "There are no pools. To create one: muster pool create --help";
  print(
    options,
    pools,
    () => (rows.length === 0 ? none : table(heading, rows)),
    () => pools.map(({ name }) => name),
  );
}

async function showPool(name: string, options: CommonOptions): Promise<void> {
  const pool = await (await connect(options)).ask("pool show", name);
  print(
    options,
    pool,
    () => textOf(pool),
    () => [pool.name],
  );
}

function textOf(pool: PoolView): string {
  const { settings, members, disks, unusedVolumes } = pool;
  const section = (heading: string[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : ["", table(heading, rows)];
  const verification = settings.verifyDays === 0 ? "never verified" : `verified every ${settings.verifyDays} days`;
  return [
    `Pool '${pool.name}' is ${pool.state}. ${pool.reason}`,
    `Size ${sizeText(pool.sizeBytes)}, used ${sizeText(pool.usedBytes)}, promised ${sizeText(pool.promisedBytes)}, ` +
      `largest new disk ${sizeText(pool.availableBytes)}, overcommit ${settings.overcommit} %`,
    ...(pool.kind === "ceph"
      ? []
      : [
          `Lost copies are rebuilt after ${writeDuration(settings.rebuildAfterMs)}, ` +
            `at ${settings.rebuildRate} MiB/s while in use. Copies are ${verification}.`,
        ]),
    ...section(
      ["NODE", "STATE", "SIZE", "USED", "PROMISED", "METADATA", "DEVICES"],
      members.map((one) => [
        one.node,
        one.state,
        ...[one.sizeBytes, one.usedBytes, one.promisedBytes].map(sizeText),
        `${one.metadataPercent} %`,
        list(one.devices.map(({ path, uuid }) => path ?? `${uuid} (missing)`)),
      ]),
    ),
    ...section(
      ["DISK", "SIZE", "COPIES"],
      disks.map((one) => [
        one.name,
        sizeText(one.sizeBytes),
        list(one.copies.map(({ node, state }) => `${node}:${state}`)),
      ]),
    ),
    ...section(
      ["UNUSED VOLUME", "NODE", "SIZE", "DEVICE", "HOLDS"],
      unusedVolumes.map((one) => [one.volume, one.node, sizeText(one.sizeBytes), one.device, one.text]),
    ),
  ].join("\n");
}
