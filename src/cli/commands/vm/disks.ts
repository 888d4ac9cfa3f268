import type { Command as Program } from "commander";
import { machineRequests } from "../../../client/machines.ts";
import { asking, changing, print } from "../../common.ts";
import type { ChangeOptions, CommonOptions } from "../../common.ts";
import { connect } from "../../connect.ts";
import { list, moment, table } from "../../output.ts";
import { bytesOf, carryOut } from "./request.ts";
import type { Given } from "./request.ts";

const ACTIONS = [
  ["create", "Take a snapshot of all its disks at one instant, running or stopped"],
  ["revert", "Return the disks of a stopped machine to a snapshot. Later data and saved memory are lost"],
  ["delete", "Delete a snapshot"],
] as const;

/** `vm snapshot` and `vm resize`. */
export function diskCommands(vm: Program): void {
  const snapshot = vm.command("snapshot").description("snapshots of a machine's disks, inside its qcow2 or RBD images");
  const about = (verb: string, words: string): Program =>
    snapshot.command(verb).argument("<name>", "the machine").description(words);
  asking(about("list", "its snapshots, oldest first")).action(async (name: string, options: CommonOptions) => {
    const all = await (await connect(options)).machine(machineRequests.snapshots(name));
    const rows = all.map((one) => [one.name, moment(one.atMs), list(one.disks)]);
    const text = (): string =>
      all.length === 0 ? "It has no snapshots." : table(["SNAPSHOT", "TAKEN", "DISKS"], rows);
    print(options, all, text, () => all.map((one) => one.name));
  });
  for (const [action, words] of ACTIONS)
    changing(about(action, words).argument("<snapshot>")).action(
      async (name: string, which: string, options: ChangeOptions) => {
        await carryOut(await connect(options), machineRequests.snapshot(name, action, which), options);
      },
    );
  changing(vm.command("resize").argument("<name>").description("Grow a disk of a machine, running or stopped"))
    .requiredOption("--size <size>", "the new size, such as 40G")
    .option("--disk <name>", "if it has several")
    .action(async (name: string, options: Given<"size" | "disk">) => {
      const request = machineRequests.resize(name, bytesOf("--size", options.size)!, options.disk);
      await carryOut(await connect(options), request, options);
    });
}
