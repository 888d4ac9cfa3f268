import type { Command as Program } from "commander";
import { iscsiRolesOf } from "../../model/file-servers/server-choice.ts";
import type { IscsiDiskView, IscsiTargetView } from "../../model/storage/iscsi.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table } from "../output.ts";
import { newPassword } from "../password.ts";
import { procedureCommands } from "../procedures.ts";
import type { Adaptation } from "../procedures.ts";

type ListOptions = CommonOptions & { readonly role?: string };

export function iscsiCommands(program: Program): void {
  const iscsi = program.command("iscsi").description("iSCSI targets: disks that a role serves to other machines");
  const target = iscsi.command("target").description("targets, and who may log in to them");
  const disk = iscsi.command("disk").description("virtual disks: files on the role's disk, served as LUNs");
  const listing = (noun: Program, text: string): Program =>
    asking(noun.command("list").description(text)).option("--role <name>", "only those of this role");
  listing(target, "list the targets of all roles").action(listTargets);
  listing(disk, "list the virtual disks of all roles").action(listDisks);
  procedureCommands(iscsi, { "iscsi target add": withSecrets, "iscsi target set": withSecrets });
}

/** Secrets are not typed as options, which other users could see. */
const withSecrets: Adaptation = {
  replaces: ["chapSecret", "mutualSecret"],
  define: (command) =>
    command
      .option(
        "--chap-secret-file <file>",
        "its first line is the secret; - for standard input; with only --chap-user: ask",
      )
      .option("--mutual-secret-file <file>", "its first line is the target's secret"),
  async fields(options) {
    const read = (kind: string): Promise<string> | undefined => {
      const file = options[`${kind}SecretFile`] as string | undefined;
      const isGenerated = kind === "chap" && options["chap"] !== undefined;
      if ((!options[`${kind}User`] || isGenerated) && file === undefined) return undefined;
      return newPassword(file, `--${kind}-secret-file`, `${kind} secret`);
    };
    return { chapSecret: await read("chap"), mutualSecret: await read("mutual") };
  },
};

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

async function targetsOf(options: ListOptions): Promise<readonly IscsiTargetView[]> {
  const client = await connect(options);
  const all = await client.ask("iscsi list");
  if (options.role === undefined) return all;
  const [wanted] = iscsiRolesOf(await client.ask("resource list"), options.role);
  return all.filter(({ role }) => role === wanted);
}

async function listTargets(options: ListOptions): Promise<void> {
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

async function listDisks(options: ListOptions): Promise<void> {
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
