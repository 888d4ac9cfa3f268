import { Option } from "commander";
import type { Command as Program } from "commander";
import { stateWord } from "../../../client/where.ts";
import type { Command } from "../../../model/commands/index.ts";
import { namedCommands } from "../../../model/commands/syntax.ts";
import { featureTitles } from "../../../model/roles/vm-plans.ts";
import { pendingLines } from "../../../model/status/restart-pending.ts";
import { writeSize } from "../../../model/text/sizes.ts";
import type { VmView } from "../../../model/vms/requests.ts";
import { connectionText } from "../../../model/vms/vlans.ts";
import { waiting } from "../../common.ts";
import type { ChangeOptions } from "../../common.ts";
import { connect } from "../../connect.ts";
import { runCommands } from "../../declared.ts";
import { headline, listCommand, nextLine, showCommand } from "../../list-show.ts";
import { table } from "../../output.ts";
import { procedureCommands } from "../../procedures.ts";
import { imageNameAdaptation } from "../images.ts";
import { consoleCommand } from "./console.ts";
import { exportCommand, importAdaptation } from "./libvirt.ts";
import { snapshotCommands } from "./snapshots.ts";

type StopOptions = ChangeOptions & { readonly [Key in "save" | "turnOff" | "shutDown"]?: boolean };

const memoryOf = ({ hardware }: VmView): string => (hardware ? writeSize(hardware.memoryMib * 1024 ** 2) : "-");

export function vmCommands(program: Program): void {
  const vm = program.command("vm").description("virtual machines with failover and live migration");
  listCommand(vm, "vm", "all virtual machines", {
    MACHINE: ({ name }) => name,
    STATE: stateWord,
    OWNER: ({ ownerNode, movingTo }) => `${ownerNode ?? "-"}${movingTo === null ? "" : ` → ${movingTo}`}`,
    MEMORY: memoryOf,
    PROCESSORS: ({ hardware }) => String(hardware?.processors ?? "-"),
    ADDRESSES: ({ addresses = [] }) => addresses.slice(0, 2).join(", ") + (addresses.length > 2 ? ", …" : "") || "-",
    WHY: ({ problem, reason, restartPending }) =>
      problem ?? `${reason.text}${restartPending.length > 0 ? " A restart is pending." : ""}`,
  });
  showCommand(vm, "vm", "a virtual machine, with its hardware", vmText);
  snapshotCommands(vm);
  procedureCommands(vm, {
    "vm create": imageNameAdaptation,
    "vm import": importAdaptation,
    "vm set": imageNameAdaptation,
  });
  const several = (verb: string, text: string): Program =>
    waiting(vm.command(verb).argument("<name...>", "one or more names").description(text));
  several("start", "Start a machine, restore a saved one, or wake its guest").action(
    (names: string[], options: ChangeOptions) =>
      runOnRoles("role start", names, options, (group) => ({ verb: "group.online", group })),
  );
  several("stop", "Stop a machine according to its OfflineAction: by default the guest shuts down")
    .addOption(new Option("--save", "save its memory, to resume later").conflicts(["turnOff", "shutDown"]))
    .addOption(new Option("--turn-off", "cut its power").conflicts("shutDown"))
    .option("--shut-down", "ask the guest to shut down")
    .action((names: string[], options: StopOptions) => {
      const mode = (["save", "turnOff", "shutDown"] as const).find((one) => options[one] === true);
      return runOnRoles("role stop", names, options, (group) => ({ verb: "group.offline", group, mode }));
    });
  consoleCommand(vm);
  exportCommand(vm);
}

/** @throws MusterError if one of the names is not that of a VM, before anything is sent */
async function runOnRoles(
  as: "role start" | "role stop",
  names: readonly string[],
  options: ChangeOptions,
  commandFor: (group: string) => Command,
): Promise<void> {
  const client = await connect(options);
  const vms = await Promise.all(names.map((name) => client.ask("vm show", name)));
  const isAsleep = ({ conditions = [] }: VmView): boolean => conditions.some(({ kind }) => kind === "guestAsleep");
  for (const { name } of as === "role start" && options.dryRun !== true ? vms.filter(isAsleep) : [])
    await client.procedure("vm wake", { group: name });
  const commands = vms.map(({ name }) => commandFor(name));
  await runCommands(client, namedCommands.get(as)!, commands, options);
}

function vmText(one: VmView): string {
  const { hardware, bootOrder = [], addresses = [] } = one;
  const head = headline(one, ` on ${one.ownerNode ?? "no node"}`);
  if (hardware === null) return `${head}\n\nIts properties are invalid. ${one.problem}`;
  const { kernel, disks, networks } = hardware;
  const features = [hardware.firmware.toUpperCase(), ...featureTitles(hardware)];
  const facts = [
    `Memory: ${memoryOf(one)}`,
    `Processors: ${hardware.processors} × ${hardware.cpuModel}`,
    `Machine type: ${hardware.machineType}, with ${features.join(", ")}`,
    ...(bootOrder.length > 1 ? [`Boot order: ${bootOrder.join(", ")}`] : []),
    ...(addresses.length > 0 ? [`Addresses: ${addresses.join(", ")}`] : []),
    `UUID: ${hardware.uuid}`,
    `Directory: ${hardware.stateDirectory ?? "none, so it cannot be saved"}`,
    ...(kernel === null ? [] : [`Kernel: ${kernel.path} ${kernel.arguments}`]),
    ...pendingLines(one.restartPending),
  ];
  const rows = [
    ...disks.map(({ name, slot, media, format, source, bus }) => [
      name,
      `${slot}`,
      `${media === "disk" ? format : media}${bus === undefined ? "" : ", SATA"}`,
      source || "(empty)",
    ]),
    ...networks.map((adapter) => [
      adapter.name,
      `${adapter.slot}`,
      `network${adapter.model === undefined ? "" : `, ${adapter.model}`}`,
      `${adapter.mac} on ${connectionText(adapter)}`,
    ]),
  ];
  const devices = rows.length === 0 ? [] : [table(["DEVICE", "SLOT", "KIND", "SOURCE"], rows)];
  return [head, facts.join("\n"), ...devices, ...nextLine(one.reason)].join("\n\n");
}
