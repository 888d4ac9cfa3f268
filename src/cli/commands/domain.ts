import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import type { DomainOutcome, DomainView } from "../../model/domain.ts";
import { invalid } from "../../model/errors.ts";
import { isFileServer } from "../../model/file-servers.ts";
import { newRole } from "../../model/new-role.ts";
import type { NewRole } from "../../model/new-role.ts";
import type { PropertyBag } from "../../model/property-definition.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { asking, changing, print, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { json, list, moment, table, talk } from "../output.ts";
import { existingPassword } from "../password.ts";
import { settle } from "../settle.ts";

/** Active Directory: docs/how-to/active-directory.md. */

/** For the domain's part of `role create`, whose --timeout is for the start. The node bounds each step itself. */
const PATIENT = { timeout: "5m" };
const OU = ["--ou <dn>", "where a new computer object goes, as OU=Servers,DC=example,DC=org"] as const;
const FORCE = ["--force", "do not contact the domain: the account and the DNS record stay as they are"] as const;

interface DomainOptions extends ChangeOptions {
  readonly ou?: string;
  readonly force?: boolean;
}

interface JoinOptions extends DomainOptions {
  readonly user: string;
  readonly passwordFile?: string;
  readonly name?: string;
}

export function clusterDomainCommands(cluster: Program): void {
  asking(cluster.command("domain"))
    .description("show the Active Directory domain of the cluster, and its names there")
    .action(async (options: CommonOptions) => {
      const view = await (await connect(options)).ask("cluster domain");
      print(options, view, () => domainText(view));
    });
  changing(cluster.command("join-domain").argument("<domain>", "its name in DNS"))
    .description("give the cluster a computer account in Active Directory, or repair that account")
    .option("--user <name>", "who may create or use the account; the password is not stored", "Administrator")
    .option("--password-file <path>", "read the password from this file, - for standard input; default: prompt")
    .option("--name <name>", "of the account, at most 15 characters; default: the name of the cluster")
    .option(...OU)
    .action(async (domain: string, options: JoinOptions) => {
      const { user, name, ou } = options;
      const client = await connect(options);
      const password = await existingPassword(options.passwordFile, user);
      const outcome = await request(client, "/domain/join", options, { domain, user, password, name, ou });
      report(options, outcome, `The cluster ${options.dryRun === true ? "would join" : "joined"} ${domain}`);
    });
  changing(cluster.command("leave-domain"))
    .description("remove the cluster's name from DNS and forget its computer account")
    .option(...FORCE)
    .action(async (options: DomainOptions) => {
      const outcome = await request(await connect(options), "/domain/leave", options);
      report(options, outcome, `The cluster ${options.dryRun === true ? "would leave" : "left"} the domain`);
      if (options.dryRun !== true) talk("Its computer object stays until a domain administrator deletes it.");
    });
  changing(cluster.command("change-domain-password"))
    .description("change the password of the cluster's computer account now; this happens every 30 days anyway")
    .action(async (options: DomainOptions) => {
      const outcome = await request(await connect(options), "/domain/change-password", options);
      report(options, outcome, `The password ${options.dryRun === true ? "would be" : "was"} changed`);
    });
}

export function roleDomainCommands(role: Program): void {
  changing(role.command("join-domain").argument("<role>", "a file server"))
    .description("give a file server a computer account in the cluster's domain, or repair it; restarts the server")
    .option(...OU)
    .action((name: string, options: DomainOptions) => changeRole(name, "join", options));
  changing(role.command("leave-domain").argument("<role>", "a file server"))
    .description("disable the computer account of a file server and remove its name from DNS; restarts the server")
    .option(...FORCE)
    .action((name: string, options: DomainOptions) => changeRole(name, "leave", options));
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

async function changeRole(name: string, verb: "join" | "leave", options: DomainOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const outcome = await request(client, rolePath(name, verb), options, { ou: options.ou });
  if (outcome.restart !== undefined) {
    const { resource, at } = outcome.restart;
    const sent = { settled: "online", noun: "resource", name: resource, node: null, before: [], at } as const;
    await settle(client, sent, monotonicMs() + limitMs, options.json === true ? undefined : talk);
  }
  const done = options.dryRun === true ? `would ${verb}` : verb === "join" ? "joined" : "left";
  report(options, outcome, `Role '${name}' ${done} the domain`);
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
