import type { Command as Program } from "commander";
import { readDuration } from "../../model/durations.ts";
import { MusterError } from "../../model/errors.ts";
import type { UserView } from "../../model/users.ts";
import { asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { declaredCommands } from "../declared.ts";
import { listCommand, showCommand } from "../looking.ts";
import { data, json, list, moment, talk } from "../output.ts";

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
  asking(
    user
      .command("token")
      .argument("<user>", "its name or id")
      .description("create a token for a user, and revoke the previous one"),
  )
    .option("--valid <time>", "how long it is valid: 12h, 90d", "90d")
    .action(makeToken);
}

async function makeToken(name: string, options: CommonOptions & { readonly valid: string }): Promise<void> {
  const validMs = readDuration(options.valid);
  if (validMs === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--valid",
      problem: "a duration with a unit, such as 12h or 90d",
    });
  const client = await connect(options);
  const made = await client.send<{ readonly token: string; readonly expiresAtWallMs: number }>(
    "POST",
    `/v1/users/${encodeURIComponent(name)}/token`,
    { body: { validMs } },
  );
  if (options.json === true) json(made);
  else data(made.token);
  talk(
    `Valid until ${moment(made.expiresAtWallMs, false)}. It is shown this once. On the user's machine: ` +
      "export MUSTER_TOKEN=TOKEN",
  );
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
