import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import type { DomainOutcome, DomainView } from "../../model/domain.ts";
import { invalid } from "../../model/errors.ts";
import { isFileServer } from "../../model/file-servers.ts";
import { newRole } from "../../model/new-role.ts";
import type { NewRole } from "../../model/new-role.ts";
import type { PropertyBag } from "../../model/property-definition.ts";
import { asking, print, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { json, list, moment, table, talk } from "../output.ts";
import { existingPassword } from "../password.ts";
import type { Options } from "../procedures.ts";
import { procedureCommands } from "../procedures.ts";

/** Active Directory: docs/how-to/active-directory.md. */

/** For the domain's part of `role create`, whose --timeout is for the start. The node bounds each step itself. */
const PATIENT = { timeout: "5m" };

interface DomainOptions extends ChangeOptions {
  readonly ou?: string;
  readonly force?: boolean;
}

export function clusterDomainCommands(cluster: Program): void {
  asking(cluster.command("domain"))
    .description("show the Active Directory domain of the cluster, and its names there")
    .action(async (options: CommonOptions) => {
      const view = await (await connect(options)).ask("cluster domain");
      print(options, view, () => domainText(view));
    });
  procedureCommands(cluster, {
    "cluster join-domain": {
      replaces: ["user", "password"],
      define: (command) =>
        command
          .option("--user <name>", "who may create or use the account; the password is not stored", "Administrator")
          .option("--password-file <path>", "read the password from this file, - for standard input; default: prompt"),
      fields: async (options) => {
        const { user, passwordFile } = options as Options & { readonly user: string; readonly passwordFile?: string };
        return { user, password: await existingPassword(passwordFile, user) };
      },
    },
  });
}

/**
 * A new file server joins the domain of its cluster. Checks that it can, and changes nothing.
 *
 * @returns what joins it when it has been created, or deletes it again; null = it joins no domain
 */
export async function planDomainJoin(
  client: ClusterClient,
  role: NewRole,
  { domain, ou }: { readonly domain: boolean; readonly ou?: string },
): Promise<(() => Promise<void>) | null> {
  const { name, address, part } = role;
  const joined = domain && isFileServer(part?.type ?? "") ? (await client.ask("cluster domain")).joined : null;
  if (joined === null && ou !== undefined)
    throw invalid("--ou", "it is for a file server of a cluster that is in a domain");
  if (joined === null || part === null) return null;
  // The nodes are asked whether they can run a member.
  const settings: PropertyBag = { ...part.settings, Domain: joined.domain, DomainWorkgroup: joined.workgroup };
  await client.whatIf(
    newRole({ ...role, part: { ...part, settings } }).map((command) => ({ what: "command", command })),
  );
  const server = part.privateProperties["ServerName"] ?? settings["ServerName"];
  await request(client, "/domain/check-name", PATIENT, { name: server, addresses: address ? [address] : [], ou });
  return async () => {
    try {
      const outcome = await request(client, rolePath(name, "join"), PATIENT, { ou });
      report({}, outcome, `Role '${name}' joined the domain`);
    } catch (error) {
      await client.command({ verb: "group.delete", group: name, force: true }).catch(() => undefined);
      throw error;
    }
  };
}

function rolePath(role: string, verb: "join" | "leave"): string {
  return `/groups/${encodeURIComponent(role)}/${verb}-domain`;
}

function request(client: ClusterClient, path: string, options: DomainOptions, body = {}): Promise<DomainOutcome> {
  const query = { dryRun: options.dryRun ? "true" : undefined, force: options.force ? "true" : undefined };
  return client.send("POST", `/v1${path}`, { query, body, timeoutMs: timeoutMs(options) });
}

function report(options: DomainOptions, outcome: DomainOutcome, clause: string): void {
  if (options.json === true) json(outcome);
  talk(outcome.object === "" ? `${clause}.` : `${clause}: ${outcome.object}`);
  for (const warning of outcome.warnings) talk(`Warning: ${warning}`);
}

function domainText({ accessPoint, joined, names }: DomainView): string {
  if (joined === null)
    return `The cluster is in no domain (AdminAccessPoint: ${accessPoint}). To join: muster cluster join-domain DOMAIN`;
  return [
    `The cluster is in ${joined.domain} (${joined.workgroup}) as ${joined.account} (AdminAccessPoint: ${accessPoint}).`,
    `Its password was last changed at ${moment(joined.changedAtWallMs)}.\n`,
    table(
      ["NAME", "ROLE", "ADDRESSES"],
      names.map(({ name, role, addresses }) => [name, role ?? "-", list(addresses)]),
    ),
  ].join("\n");
}
