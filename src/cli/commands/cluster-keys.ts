import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { MusterError } from "../../model/errors.ts";
import { KEY_PHASE_LABELS } from "../../model/keys.ts";
import type { KeysView } from "../../model/keys.ts";
import { secretCatalogue } from "../../model/secret-catalogue.ts";
import { muster } from "../../model/text/quote.ts";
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
  "These are not replaced. If an old disk is in the wrong hands, replace those that you use:",
  ...secretCatalogue
    .filter(({ replacedBy }) => replacedBy === "administrator")
    .flatMap(({ name, command, note }) => [`  ${name}: ${command}`, ...(note === undefined ? [] : [`    ${note}.`])]),
].join("\n");

/** The errors that a client on another machine gets when its credentials have been replaced. */
const LOCKED_OUT: readonly string[] = ["MUSTER_UNAUTHORIZED", "MUSTER_OTHER_CLUSTER"];

export function rotateKeysCommand(cluster: Program): void {
  waiting(cluster.command("rotate-keys"))
    .description(
      "replace all keys, the root token and the certificates while roles run; continues an unfinished rotation",
    )
    .option("--keep-role-keys", "leave replicated roles their keys, because clients verify their certificates")
    .action(rotateKeys);
}

async function rotateKeys(options: ChangeOptions & { readonly keepRoleKeys?: boolean }): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const roles = await rolesWithKeys(client);
  const replacesRoleKeys = options.keepRoleKeys !== true && options.wait !== false;
  const { plan, note } = await client.command(
    { verb: "cluster.rotateKeys" },
    { timeoutMs: limitMs, dryRun: options.dryRun === true },
  );
  if (plan !== null) {
    if (replacesRoleKeys) await rotateRoleKeys(client, roles, options);
    printNote(AFTER_ROTATION);
    return printPlan(options, plan);
  }
  if (note !== null) printNote(note);
  const view = await followRotation(
    client,
    options.wait === false ? null : (givenTimeoutMs(options) ?? NODES_WAIT_MS),
    ["See: muster status", ...roles.map(roleKeyAdvice)].join("\n"),
  );
  if (options.json === true) json(view);
  if (view.phase !== "done") printNote("The rotation continues by itself. See: muster status");
  else if (view.behind.length > 0)
    printNote(`These nodes are down, and fetch the new keys at their next start: ${view.behind.join(", ")}.`);
  printNote(AFTER_ROTATION);
  // Only now: the holder of the old cluster key could have read the new ones.
  if (replacesRoleKeys) await rotateRoleKeys(client, roles, options);
  else for (const role of roles) printNote(roleKeyAdvice(role));
}

/** The names of the roles for which Muster has made a key. */
export async function rolesWithKeys(client: ClusterClient): Promise<string[]> {
  return (await client.ask("replica list")).flatMap(({ name, connections }) => (connections ? name : []));
}

/** The advice for a role whose key was left out of a rotation. */
export function roleKeyAdvice(role: string): string {
  return `Role '${role}' still accepts its old key. To replace it: ${roleKeyCommand(role)}`;
}

const roleKeyCommand = (role: string): string => muster`postgresql rotate-key ${role}`;

/** One role that fails does not keep the others from getting their keys. */
async function rotateRoleKeys(client: ClusterClient, roles: readonly string[], options: ChangeOptions): Promise<void> {
  const dryRun = options.dryRun === true;
  const failed: string[] = [];
  for (const group of roles)
    try {
      const { warnings } = await client.procedure("postgresql rotate-key", { group }, { dryRun });
      printNote([`Role '${group}' ${dryRun ? "would get" : "has"} a new key.`, ...warnings].join(" "));
    } catch (error) {
      printNote(`Role '${group}': ${MusterError.from(error).message}`);
      failed.push(group);
    }
  if (failed.length === 0 || dryRun) return;
  throw new MusterError("MUSTER_NOT_AS_ASKED", {
    what: `The cluster has new keys, but these roles may still accept their old ones: ${failed.join(", ")}.`,
    command: failed.map(roleKeyCommand).join("; "),
  });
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
