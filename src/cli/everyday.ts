import { Help } from "commander";
import type { Command as Program } from "commander";

/** Help lists the everyday commands, and `--all` the rest. Completion, manual pages and reference list everything. */

/** The everyday subcommands of each command that has many. Any other command lists all of its subcommands. */
const EVERYDAY: Readonly<Record<string, string>> = {
  muster: "status top console why what-if events role vm pool share backup cluster node validate update nlb try",
  role: "list show create set delete move start stop restart log",
  resource: "list show create set delete start stop restart",
  vm: "list show create clone set delete start stop console snapshot",
  disk: "list show create add grow remove",
  cluster: "show create set hold release stop start export apply backup restore",
  node: "list show add token join start stop drain resume remove",
  nlb: "status why events create token join host rule address",
  "nlb host": "list show set start stop drain add remove",
  lab: "up down status cut heal power-off power-on run shell",
};

const unabridged = new WeakSet<Program>();

/** The full name of a command: "muster role move". */
export function fullName(command: Program): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`;
}

function everydayOf(command: Program): string[] | undefined {
  return EVERYDAY[fullName(command).replace(/^muster /, "")]?.split(" ");
}

/** Prints the help of a command with all of its subcommands. */
export function outputFullHelp(command: Program): void {
  unabridged.add(command);
  command.outputHelp();
}

/** Whether the help that is being printed leaves out some subcommands. */
export function isAbridged(command: Program): boolean {
  return everydayOf(command) !== undefined && !unabridged.has(command);
}

/** Replaces Commander's `formatHelp`, so that `visibleCommands` still returns everything to other callers. */
export function formatHelp(command: Program, helper: Help): string {
  if (!isAbridged(command)) return Help.prototype.formatHelp.call(helper, command, helper);
  const name = fullName(command);
  const everyday = everydayOf(command)!;
  const shown = helper.visibleCommands(command).filter((one) => everyday.includes(one.name()));
  const short: Help = Object.assign(Object.create(helper), { visibleCommands: () => shown, visibleOptions: () => [] });
  return `${Help.prototype.formatHelp.call(short, command, short)}\nAll commands: ${name} --help --all\n`;
}
