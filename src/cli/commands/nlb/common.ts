import { Option } from "commander";
import type { Command as Program } from "commander";
import { ApiClient } from "../../../client/api-client.ts";
import { MusterError } from "../../../model/errors.ts";
import type { ConsoleLink } from "../../../model/logins/session.ts";
import type { HostId, PortRule } from "../../../nlb/core/parameters.ts";
import { ruleKey } from "../../../nlb/core/parameters.ts";
import type { HostView, NlbStatus } from "../../../nlb/host/facade.ts";
import { NLB_DIRECTORY_DEFAULT, balancedHost, hostPaths } from "../../../nlb/host/files.ts";
import { printing } from "../../common.ts";
import type { CommonOptions } from "../../common.ts";

/** Shared options of the `nlb` commands, and their client for this machine's host. */

export interface NlbOptions extends CommonOptions {
  readonly directory: string;
}

export interface NlbChangeOptions extends NlbOptions {
  readonly dryRun?: boolean;
}

type Query = Readonly<Record<string, string | undefined>>;

const TIMEOUT_MS = 20_000;

/** Options of every command about a load balancing cluster. */
export function asksNlb(command: Program): Program {
  return printing(command).addOption(
    common("--directory <dir>", "the host's directory").default(NLB_DIRECTORY_DEFAULT),
  );
}

export function changesNlb(command: Program): Program {
  return asksNlb(command).addOption(common("--dry-run", "show what would happen, change nothing"));
}

/** Help shows them below those of the command itself. */
export function common(flags: string, text: string): Option {
  return new Option(flags, text).helpGroup("Common options:");
}

export async function ask<Answer>(options: NlbOptions, path: string, query: Query = {}): Promise<Answer> {
  return plainly(options, (client) => client.get<Answer>(`/v1/nlb/${path}`, { query, timeoutMs: TIMEOUT_MS }));
}

/** @param query `host`: the ID of the host that is meant, when it is not this one */
export async function send<Answer>(
  options: NlbChangeOptions,
  method: "POST" | "PATCH",
  path: string,
  body: unknown,
  query: Query = {},
): Promise<Answer> {
  return plainly(options, (client) =>
    client.send<Answer>(method, `/v1/nlb/${path}`, {
      body,
      timeoutMs: TIMEOUT_MS,
      query: { ...query, dryRun: options.dryRun === true ? "true" : undefined },
    }),
  );
}

/** Logs a browser in, once. */
export function consoleLink(options: NlbOptions): Promise<ConsoleLink> {
  return plainly(options, (client) => client.send<ConsoleLink>("POST", "/v1/session/link", { timeoutMs: TIMEOUT_MS }));
}

/** Streams the reports of the local host. */
export function watch<Item>({ directory }: NlbOptions): AsyncGenerator<Item> {
  return clientOf(directory).stream<Item>("/v1/nlb/watch", {});
}

/** The host of this machine; it passes on what is for others. */
function clientOf(directory: string): ApiClient {
  return new ApiClient({ socket: hostPaths.socket(directory) });
}

/** @throws MusterError MUSTER_NLB_NO_HOST or MUSTER_NLB_HOST_SILENT instead of "no node answers" */
async function plainly<Answer>(
  { directory }: NlbOptions,
  work: (client: ApiClient) => Promise<Answer>,
): Promise<Answer> {
  const client = clientOf(directory);
  try {
    return await work(client);
  } catch (error) {
    const known = MusterError.from(error);
    if (known.code !== "MUSTER_NOT_REACHABLE" || known.details["address"] !== client.address) throw known;
    const { host } = balancedHost(directory);
    const problem = String(known.details["problem"]);
    throw new MusterError("MUSTER_NLB_HOST_SILENT", { host: host.name, problem }, { cause: error });
  }
}

/** `2`, or a name in any case. @throws MusterError MUSTER_NLB_HOST_UNKNOWN */
export function hostOf(text: string, { hosts }: NlbStatus): HostView {
  const found = hosts.find((host) => isHost(text, host));
  if (found === undefined) throw new MusterError("MUSTER_NLB_HOST_UNKNOWN", { host: text });
  return found;
}

export function isHost(text: string, { id, name }: { readonly id: HostId; readonly name: string | null }): boolean {
  return String(id) === text || name?.toLowerCase() === text.toLowerCase();
}

/** For the query of a request: the host that is meant; undefined = this one. */
export function hostQuery(host: HostId, { self }: NlbStatus): { readonly host: string | undefined } {
  return { host: host === self ? undefined : String(host) };
}

/** Name of a host for people, its ID when it has not reported one yet. */
export function nameOf({ id, name }: HostView): string {
  return name ?? String(id);
}

/** The rule that a text means: its key, or a port that just one rule covers. @throws MusterError naming the rules */
export function ruleOf(text: string, rules: readonly PortRule[]): PortRule {
  const keys = rules.map(ruleKey);
  const exact = rules.find((rule) => ruleKey(rule).toLowerCase() === text.toLowerCase());
  if (exact !== undefined) return exact;
  const port = /^[0-9]+$/.test(text) ? Number(text) : Number.NaN;
  const covering = Number.isSafeInteger(port)
    ? rules.filter(({ startPort, endPort }) => startPort <= port && port <= endPort)
    : [];
  if (covering.length === 1) return covering[0]!;
  const problem =
    covering.length > 1
      ? `port ${port} is covered by ${covering.map((rule) => `'${ruleKey(rule)}'`).join(" and ")}`
      : `there is no rule '${text}'; rules: ${keys.map((key) => `'${key}'`).join(", ") || "none"}`;
  throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "rule", problem });
}
