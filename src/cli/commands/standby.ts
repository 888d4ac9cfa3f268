import type { Command as Program } from "commander";
import type { StandbyView } from "../../model/standby/pairing.ts";
import { lastTestText, STANDBY_COLUMNS } from "../../model/standby/texts.ts";
import { writeDuration } from "../../model/text/durations.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { table } from "../output.ts";
import { procedureCommands } from "../procedures.ts";
import { listedTime } from "../times.ts";
import { printingToken } from "../tokens.ts";

export function standbyCommands(program: Program): void {
  const standby = program.command("standby").description("a second site that is kept ready to take over");
  asking(standby.command("show").description("show which site serves, and the age of the standby's data")).action(show);
  procedureCommands(standby, {
    "standby token": printingToken(
      () =>
        "Within an hour, run at the second site: muster standby pair TOKEN\n" +
        "If the roles get other addresses there, add for example: --map 10.0.0.0/24=10.9.0.0/24",
    ),
  });
}

async function show(options: CommonOptions): Promise<void> {
  const view = await (await connect(options)).ask("standby show");
  print(
    options,
    view,
    () => textOf(view),
    () => view.roles.map(({ role }) => role),
  );
}

function textOf({ text, side, settings, roles, lastTest, problems }: StandbyView): string {
  if (side === null) return `${text} To pair it: muster standby --help`;
  const rows = roles.map((role) => Object.values(STANDBY_COLUMNS).map((column) => column(role)));
  const heading = Object.keys(STANDBY_COLUMNS).map((name) => name.toUpperCase());
  const lacks = roles.flatMap(({ role, lacks: all }) => all.map((one) => `Role '${role}': ${one}`));
  const failed = lastTest?.failed.map((one) => `Role '${one.role}' has failed it: ${one.text}.`) ?? [];
  const sections = [
    [text],
    rows.length === 0 ? [] : [table(heading, rows)],
    lacks,
    settings === null
      ? []
      : [
          `Backups: from '${settings.target}'${settings.keepIn === null ? "" : `, kept in '${settings.keepIn}'`}. ` +
            `Alert after ${writeDuration(settings.maxAgeMs)}. Map: ${settings.map.join(", ") || "none"}.`,
          `Last test: ${lastTestText(lastTest, listedTime)}` +
            `${settings.testDays === 0 ? "" : `, repeated every ${settings.testDays} days`}.`,
          ...failed,
        ],
    problems.flatMap(({ text: what, command }) => (command === "muster standby show" ? what : [what, `  ${command}`])),
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n");
}
