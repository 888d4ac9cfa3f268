import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { MusterError } from "../../model/errors.ts";
import { KEY_PHASE_WORDS } from "../../model/keys.ts";
import type { KeysView } from "../../model/keys.ts";
import { printPlan, timeoutMs, until, waiting } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { json, talk } from "../output.ts";

/** The administrator's next steps after a rotation. */
export const AFTER_ROTATION = [
  "Afterwards, take these files from /var/lib/muster of a node:",
  "  token          for clients that use the root token. Tokens of users stay valid",
  "  authority.pem  for clients that trust the cluster's own authority",
  "  key            to keep for new backups. Keep the old one for old backups",
  "Browsers must log in again, and unused join tokens expire.",
].join("\n");

/** The errors that a client on another machine gets when its credentials have been replaced. */
const LOCKED_OUT: readonly string[] = ["MUSTER_UNAUTHORIZED", "MUSTER_OTHER_CLUSTER"];

export function rotateKeysCommand(cluster: Program): void {
  waiting(cluster.command("rotate-keys"))
    .description(
      "replace all keys, the root token and the certificates while roles run; continues an unfinished rotation",
    )
    .action(rotateKeys);
}

async function rotateKeys(options: ChangeOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const { plan, note } = await client.command(
    { verb: "cluster.rotateKeys" },
    { timeoutMs: limitMs, dryRun: options.dryRun === true },
  );
  if (plan !== null) {
    talk(AFTER_ROTATION);
    return printPlan(options, plan);
  }
  if (note !== null) talk(note);
  const view = await followRotation(client, options.wait === false ? null : limitMs, "See: muster status");
  if (options.json === true) json(view);
  if (view.phase !== "done") talk("The rotation continues by itself. See: muster status");
  else if (view.behind.length > 0) talk(`Down, and fetching them at the next start: ${view.behind.join(", ")}.`);
  talk(AFTER_ROTATION);
}

/** Prints each phase. @param limitMs null = it only looks once @param advice the last sentence of an error */
export async function followRotation(client: ClusterClient, limitMs: number | null, advice: string): Promise<KeysView> {
  let printed = "";
  const look = async (): Promise<KeysView> => {
    const view = await client.get<KeysView>("/v1/cluster/keys");
    const words = KEY_PHASE_WORDS[view.phase];
    if (words !== printed) talk(`${words.charAt(0).toUpperCase()}${words.slice(1)}.`);
    printed = words;
    return view;
  };
  try {
    return limitMs === null ? await look() : await until(look, ({ phase }) => phase === "done", limitMs);
  } catch (error) {
    const { code, details } = MusterError.from(error);
    const access = LOCKED_OUT.includes(code) ? "This client now needs the new token and authority.pem of a node. " : "";
    const next = `${access}The rotation continues by itself. ${advice}`;
    throw new MusterError(code, { ...details, next }, { cause: error });
  }
}
