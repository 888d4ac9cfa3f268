import type { Command as Program } from "commander";
import type { LabDisk } from "../../../lab/kernel/storage.ts";
import type { Lab, LabHost } from "../../../lab/lab.ts";
import { MusterError } from "../../../model/errors.ts";
import { muster } from "../../../model/text/quote.ts";
import { json, table, printNote } from "../../output.ts";

/** Helpers shared by the lab commands. */

export interface LabCommandOptions {
  readonly name: string;
  readonly json?: boolean;
}

export interface StatusView {
  readonly name: string;
  /** False when the switch is gone. It has nothing to do with `--whole`. */
  readonly whole: boolean;
  readonly hasSystemd: boolean;
  readonly hasKernels: boolean;
  readonly disks: readonly LabDisk[];
  readonly hosts: readonly {
    readonly name: string;
    readonly state: "on" | "off" | "paused";
    readonly processes: number;
    readonly addresses: LabHost["addresses"];
    readonly stateDirectory: string | null;
  }[];
  readonly cuts: Awaited<ReturnType<Lab["damage"]>>["cuts"];
  readonly cables: Awaited<ReturnType<Lab["damage"]>>["cables"];
}

/** Options of the commands that print a result. */
export function common(command: Program): Program {
  return command.option("--name <name>", "the lab", "lab").option("--json", "print JSON");
}

export async function open(options: LabCommandOptions): Promise<Lab> {
  const { Lab } = await import("../../../lab/lab.ts");
  return Lab.open(options.name);
}

export async function change(
  options: LabCommandOptions,
  action: (lab: Lab) => Promise<void>,
  doneMessage: string,
): Promise<void> {
  const found = await open(options);
  await action(found);
  if (options.json) json(await viewOf(found));
  else printNote(doneMessage);
}

export async function viewOf(lab: Lab): Promise<StatusView> {
  const { name, hasSwitch, hasSystemd, hasKernels } = lab;
  const hosts = lab.everyHost.map((host) => ({
    name: host.name,
    state: host.isPaused ? ("paused" as const) : host.isOn ? ("on" as const) : ("off" as const),
    processes: host.processes().length,
    addresses: host.addresses,
    stateDirectory: hasSwitch && !host.isWhole ? host.stateDirectory : null,
  }));
  const damage = hasSwitch ? await lab.damage() : { cuts: [], cables: [] };
  return { name, whole: hasSwitch, hasSystemd, hasKernels, hosts, disks: lab.storage?.disks ?? [], ...damage };
}

export function statusText(view: StatusView): string {
  const parts = [
    table(
      ["HOST", "STATE", "PROCESSES", "ADDRESSES"],
      view.hosts.map((host) => [
        host.name,
        host.state,
        String(host.processes),
        host.addresses.map((address) => `${address.ipv4} ${address.ipv6}`).join("  "),
      ]),
    ),
  ];
  if (view.disks.length > 0)
    parts.push(
      table(
        ["DISK", "SIZE", "DEVICE", "FAULT"],
        view.disks.map((disk) => [
          disk.name,
          `${Math.floor(disk.bytes / SIZE_STEP ** 2)}M`,
          disk.device,
          disk.fault ?? "-",
        ]),
      ),
    );
  if (!view.whole)
    parts.push(`The switch of this lab is gone. Take down what is left: ${muster`lab down --name ${view.name}`}`);
  if (view.cuts.length > 0)
    parts.push(
      table(
        ["CUT ON", "FROM", "TO"],
        view.cuts.map((drop) => [drop.network, drop.sender ?? "all", drop.receiver ?? "all"]),
      ),
    );
  if (view.cables.length > 0) {
    const cell = (value: number | null, unit: string): string => (value === null ? "-" : `${value} ${unit}`);
    const rows = view.cables.map((cable) => [
      cable.host,
      cable.network,
      cable.unplugged ? "out" : "in",
      cell(cable.delayMs, "ms"),
      cell(cable.rateBitsPerSecond, "bit/s"),
      cell(cable.lossPercent, "%"),
    ]);
    parts.push(table(["CABLE OF", "TO", "PLUGGED", "DELAY", "RATE", "LOSS"], rows));
  }
  return parts.join("\n\n");
}

export function whole(field: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem: "a whole number" });
  return Number(text);
}

export function numberOf(field: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (text.trim() === "" || !Number.isFinite(value))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem: "a number" });
  return value;
}

const RATE_STEP = 1_000;
const SIZE_STEP = 1_024;

/** A number with k, m or g behind it: thousands for rates, 1024s for sizes. */
export function scaled(field: "--rate" | "--state-size" | "--disks" | "--memory", text: string, form: RegExp): number {
  const found = form.exec(text.toLowerCase());
  if (found === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field,
      problem:
        field === "--rate" ? "a number with bit, kbit, mbit or gbit, as 10mbit" : "a number with K, M or G, as 64M",
    });
  return Number(found[1]) * (field === "--rate" ? RATE_STEP : SIZE_STEP) ** ["", "k", "m", "g"].indexOf(found[2]!);
}
