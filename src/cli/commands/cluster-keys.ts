import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { MusterError } from "../../model/errors.ts";
import { KEY_PHASE_LABELS } from "../../model/keys.ts";
import type { KeysView } from "../../model/keys.ts";
import { givenTimeoutMs, NODES_WAIT_MS, printPlan, timeoutMs, until, waiting } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { json, printNote } from "../output.ts";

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
    printNote(AFTER_ROTATION);
    return printPlan(options, plan);
  }
  if (note !== null) printNote(note);
  const view = await followRotation(
    client,
    options.wait === false ? null : (givenTimeoutMs(options) ?? NODES_WAIT_MS),
    "See: muster status",
  );
  if (options.json === true) json(view);
  if (view.phase !== "done") printNote("The rotation continues by itself. See: muster status");
  else if (view.behind.length > 0) printNote(`Down, and fetching them at the next start: ${view.behind.join(", ")}.`);
  printNote(AFTER_ROTATION);
}

/** Prints each phase. @param limitMs null = it only looks once @param advice the last sentence of an error */
export async function followRotation(client: ClusterClient, limitMs: number | null, advice: string): Promise<KeysView> {
  let printed = "";
  const check = async (): Promise<KeysView> => {
    const view = await client.get<KeysView>("/v1/cluster/keys");
    const text = KEY_PHASE_LABELS[view.phase];
    if (text !== printed) printNote(`${text.charAt(0).toUpperCase()}${text.slice(1)}.`);
    printed = text;
    return view;
  };
  try {
    return limitMs === null ? await check() : await until(check, ({ phase }) => phase === "done", limitMs);
  } catch (error) {
    const { code, details } = MusterError.from(error);
    const access = LOCKED_OUT.includes(code) ? "This client now needs the new token and authority.pem of a node. " : "";
    const next = `${access}The rotation continues by itself. ${advice}`;
    throw new MusterError(code, { ...details, next }, { cause: error });
  }
}
