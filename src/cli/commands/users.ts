import type { Command as Program } from "commander";
import type { UserView } from "../../model/users.ts";
import { declaredCommands } from "../declared.ts";
import { listCommand, showCommand } from "../list-show.ts";
import { list, moment } from "../output.ts";
import { procedureCommands } from "../procedures.ts";
import { printingToken } from "../tokens.ts";

/** `muster user`: manages access for users other than root on a node. */
export function userCommands(program: Program): void {
  const user = program.command("user").description("users and their permissions");
  listCommand(user, "user", "all users and their permissions", {
    USER: (one) => one.name,
    MAY: mayDo,
    TOKEN: tokenText,
    LOGIN: (one) => one.login ?? "-",
    CERTIFICATE: (one) => one.certificate?.slice(0, 16) ?? "-",
  });
  showCommand(user, "user", "a user and their permissions", (one) =>
    [
      `${one.name}: ${mayDo(one)}`,
      `Token: ${tokenText(one)}`,
      `Login name on the nodes: ${one.login ?? "none"}`,
      `Certificate: ${one.certificate ?? "none"}`,
      "What the user changed: muster audit",
    ].join("\n"),
  );
  declaredCommands(user);
  procedureCommands(user, {
    "user token": printingToken(
      (until) =>
        `Valid until ${moment(until, false)}. It is shown this once. On the user's machine: export MUSTER_TOKEN=TOKEN`,
    ),
  });
}

function mayDo({ access, roles }: UserView): string {
  if (access === "Full") return "everything";
  if (access === "Read") return "look";
  return `start, stop and move ${roles === null ? "all roles" : list(roles)}`;
}

function tokenText({ tokenUntilMs }: UserView): string {
  if (tokenUntilMs === null) return "none";
  return `${tokenUntilMs < Date.now() ? "expired" : "valid until"} ${moment(tokenUntilMs, false)}`;
}
