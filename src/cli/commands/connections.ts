import type { Command as Program } from "commander";
import { ClusterClient } from "../../client/cluster-client.ts";
import {
  connectionsPath,
  endpointsOfConnection,
  isConnectionAddress,
  readConnections,
  writeConnections,
} from "../../host/connections.ts";
import type { Connection, Connections } from "../../host/connections.ts";
import { knownAuthority } from "../../host/credentials.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { muster } from "../../model/text/quote.ts";
import { fetchAuthority, isClusterAuthority } from "../../platform/security/pinned.ts";
import { print, printing } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { json, list, printNote, table } from "../output.ts";
import { existingToken } from "../password.ts";

const ANSWER_LIMIT_MS = 5_000;
const DRY_RUN = ["--dry-run", "show what would happen, change nothing"] as const;
const FINGERPRINT_ADVICE =
  "Give --fingerprint what this prints on a node: " +
  "openssl x509 -in /var/lib/muster/authority.pem -noout -fingerprint -sha256";

interface AddOptions extends ChangeOptions {
  readonly tokenFile?: string;
  readonly fingerprint?: string;
}

/** `muster connection`: the user's file of named clusters. */
export function connectionCommands(program: Program): void {
  const connection = program.command("connection").description("name clusters for --connect and for scripts");
  printing(connection.command("list").description("list the connections")).action((options: ChangeOptions) => {
    const all = Object.entries(readConnections()).map(([name, one]) => shown(name, one));
    const rows = all.map(({ name, nodes, addresses }) => [name, list(nodes), list(addresses)]);
    const text = (): string =>
      all.length === 0
        ? "No connections. Next: muster connection add --help"
        : table(["NAME", "NODES", "ADDRESSES"], rows);
    print(options, all, text, () => all.map(({ name }) => name));
  });
  printing(connection.command("add").description("add or replace a connection, after checking that it works"))
    .argument("<name>", "a name of your choice")
    .argument("<url...>", "https://HOST:PORT or unix:PATH; the addresses of the nodes are added")
    .option("--token-file <file>", "a file with your token, or - for the standard input; default: MUSTER_TOKEN")
    .option("--fingerprint <sha256>", "of the cluster's authority.pem; default: trust the file in MUSTER_AUTHORITY")
    .option(...DRY_RUN)
    .action(add);
  printing(connection.command("remove").description("remove a connection; its token stays valid"))
    .argument("<name>", "as 'connection list' shows it")
    .option(...DRY_RUN)
    .action(remove);
}

/** Without its secrets. */
function shown(name: string, { addresses, nodes = [] }: Connection) {
  return { name, addresses, nodes };
}

async function add(name: string, urls: readonly string[], options: AddOptions): Promise<void> {
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name))
    throw invalid("name", "it has 1 to 64 of the characters A-Z a-z 0-9 . _ - and begins with a letter or digit");
  const wrong = urls.find((url) => !isConnectionAddress(url));
  if (wrong !== undefined) throw invalid("url", `${wrong} is neither https://HOST:PORT nor unix:PATH`);
  const remote = urls.filter((url) => url.startsWith("https://"));
  const credentials = remote.length === 0 ? {} : await credentialsFor(remote, options);
  const connection = await withNodes({ addresses: urls, ...credentials });
  const all = readConnections();
  const replaces = Object.keys(all).some((key) => same(key, name));
  const verbs = replaces ? (["Replaced", "replace"] as const) : (["Added", "add"] as const);
  save({ ...without(all, name), [name]: connection }, verbs, shown(name, connection), options);
  if (options.dryRun !== true) printNote(`Next: ${muster`status --connect ${name}`}`);
}

function remove(name: string, options: ChangeOptions): void {
  const all = readConnections();
  const found = Object.entries(all).find(([key]) => same(key, name));
  if (found === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "name",
      problem: `there is no connection '${name}'`,
      next: "Connections: muster connection list",
    });
  save(without(all, name), ["Removed", "remove"], shown(...found), options);
}

function without(all: Connections, name: string): Connections {
  return Object.fromEntries(Object.entries(all).filter(([key]) => !same(key, name)));
}

function save(
  all: Connections,
  [past, verb]: readonly [string, string],
  changed: ReturnType<typeof shown>,
  options: ChangeOptions,
): void {
  const done = options.dryRun !== true;
  if (done) writeConnections(all);
  if (options.json === true) json({ done, ...changed });
  const what = `connection '${changed.name}' (${list(changed.addresses)}) in ${connectionsPath()}.`;
  printNote(done ? `${past} ${what}` : `This would ${verb} ${what}\nNothing was changed.`);
}

async function credentialsFor(urls: readonly string[], options: AddOptions): Promise<Omit<Connection, "addresses">> {
  const token = await existingToken(options.tokenFile);
  const authority = options.fingerprint === undefined ? knownAuthority() : await authorityAt(urls, options.fingerprint);
  return { token, ...(authority !== null && { authority }) };
}

async function authorityAt(urls: readonly string[], given: string): Promise<string> {
  // openssl prints a label before it.
  const fingerprint = given.replace(/^.*=/, "").replaceAll(":", "");
  if (!/^[\da-f]{64}$/i.test(fingerprint)) throw invalid("--fingerprint", "64 hexadecimal digits are required");
  const fetched = urls.map((url) => fetchAuthority(new URL(url), fingerprint, ANSWER_LIMIT_MS));
  return Promise.any(fetched).catch(({ errors: [error] }: AggregateError) => {
    const { name, message } = error as Error;
    if (name === "NotPinnedError")
      throw invalid("--fingerprint", `the certificate authority at ${urls[0]} has a different fingerprint`);
    throw new MusterError("MUSTER_NOT_REACHABLE", { address: urls[0]!, problem: message }, { cause: error });
  });
}

/** Checks that one cluster answers, and adds the names and addresses of its nodes. */
async function withNodes(connection: Connection): Promise<Connection> {
  const { addresses, authority } = connection;
  const clients = endpointsOfConnection(connection).map((endpoint) => new ClusterClient(endpoint));
  const limit = { timeoutMs: ANSWER_LIMIT_MS };
  const results = await Promise.allSettled(clients.map((client) => client.ask("cluster show", undefined, limit)));
  const clusters = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const errors = results.flatMap((result) => (result.status === "rejected" ? [MusterError.from(result.reason)] : []));
  if (clusters.length === 0) throw withTrustAdvice(errors[0]!);
  if (clusters.some(({ id }) => id !== clusters[0]!.id)) throw invalid("url", "they lead to different clusters");
  for (const { message } of errors) printNote(`Warning: ${message}`);
  const client = clients[results.findIndex(({ status }) => status === "fulfilled")]!;
  const nodes = await client.ask("node list", undefined, limit);
  // Only the cluster's own authority vouches for the nodes' addresses. All nodes serve the API on the same port.
  const remote = isClusterAuthority(authority ?? "") ? addresses.find((url) => url.startsWith("https://")) : undefined;
  const further = nodes.flatMap(({ addresses: [address] }) =>
    remote === undefined || address === undefined ? [] : [withHost(remote, address)],
  );
  return { ...connection, addresses: [...new Set([...addresses, ...further])], nodes: nodes.map(({ name }) => name) };
}

function withHost(url: string, address: string): string {
  return Object.assign(new URL(url), { hostname: address.includes(":") ? `[${address}]` : address }).origin;
}

function withTrustAdvice(error: MusterError): MusterError {
  const { code, details } = error;
  if (code !== "MUSTER_OTHER_CLUSTER" && details["kind"] !== "unknownAuthority") return error;
  return new MusterError(code, { ...details, next: FINGERPRINT_ADVICE }, { cause: error });
}
