import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import type { NodeAnswer } from "../../client/queries.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import type { OperationView } from "../../model/operations.ts";
import { copyOnNewHost } from "../../model/storage/copy-choice.ts";
import { findDisk } from "../../model/storage/disk-choice.ts";
import type { DiskView } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { changing, givenTimeoutMs, NODES_WAIT_MS, until } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { showHostPlan } from "../host-plan.ts";
import { data, json, printNote } from "../output.ts";
import { askOverSsh, joinOverSsh, reaching, runOverSsh } from "../over-ssh.ts";
import type { SshOptions } from "../over-ssh.ts";
import { AFTER_ROTATION, followRotation, roleKeyAdvice, rolesWithKeys } from "./cluster-keys.ts";
import { scan } from "./disk-copies.ts";
import { followOperation } from "./operations.ts";

interface ReplaceOptions extends ChangeOptions, SshOptions {
  readonly with?: string;
  readonly network?: readonly string[];
  readonly copy?: readonly string[];
  readonly force?: true;
}

/** A replicated disk with a copy on the node. */
interface Rebuild {
  readonly disk: string;
  /** On the new machine; null = none was named. */
  readonly device: string | null;
  /** The disk's pool, which builds the copy; absent = the disk is not in a pool. */
  readonly pool?: string;
}

/** `muster node replace`. Each step begins with what the cluster and the machine report, so it can be repeated. */
export function nodeReplaceCommand(node: Program): void {
  const command = node
    .command("replace")
    .argument("<node>", "the node whose machine is lost")
    .description("give a lost node a new machine, with its settings and disk copies; replaces the cluster's keys")
    .option("--with <machine>", "ssh destination of the new machine; default: print the command to run there")
    .option("--network <address...>", "its address in each network that joins the nodes; default: as for node join")
    .option("--copy <disk=device...>", "rebuild its copy of a replicated disk on this device of the new machine")
    .option("--force", "erase these devices even if they hold data")
    .option("--no-wait", "do not wait until the copies are complete");
  reaching(changing(command)).action(replace);
}

async function replace(word: string, options: ReplaceOptions): Promise<void> {
  const limitMs = givenTimeoutMs(options) ?? NODES_WAIT_MS;
  const { with: host, network = [] } = options;
  if (host === undefined && options.copy !== undefined)
    throw invalid("--copy", "it needs --with. Without ssh, rebuild the copies later. See: muster disk replace --help");
  const client = await connect(options);
  const node = await client.ask("node show", word);
  const { name } = node;
  const rebuilds = rebuildsOf(await client.ask("disk list"), name, options.copy ?? []);
  const joined = host === undefined ? null : await membershipOf(client, host, node, options);
  const notes = notesOn(node, rebuilds);
  if (joined === null) await client.command({ verb: "node.replace", node: name }, { dryRun: true });
  if (options.dryRun === true) {
    const steps = stepsOf(name, host, joined !== null, rebuilds);
    return showHostPlan({ facts: { node: name, machine: host ?? null, copies: rebuilds }, steps, notes }, options);
  }
  const ssh = { sshOption: options.sshOption ?? [] };
  if (joined === null) {
    const token = await vacate(client, name, limitMs);
    const args = ["--node", name, ...(network.length === 0 ? [] : ["--network", ...network])];
    const byHand = (given: string): string => muster`node join ${[given, ...args]}`;
    if (host === undefined) {
      for (const line of [...notes, "Within an hour, run this on the new machine:"]) printNote(line);
      return options.json === true ? json({ node: name, token, command: byHand(token), notes }) : data(byHand(token));
    }
    joinOverSsh({ host, token, args: ["node", "join", "-", ...args], byHand: byHand("TOKEN") }, ssh);
  } else {
    printNote(`${host} is already node ${name}.`);
    if (!joined.runs) runOverSsh(host!, ["node", "start"], ssh);
  }
  const check = (): Promise<NodeAnswer> => client.ask("node show", name);
  const { addresses } = await until(check, ({ state }) => state === "Up" || state === "Paused", limitMs);
  printNote(`Node ${name} is up at ${addresses.join(", ")}.`);
  for (const note of notes) printNote(note);
  await rebuildCopies(client, name, rebuilds, options);
  if (options.json === true) json({ node: name, addresses, copies: rebuilds, notes });
}

function rebuildsOf(disks: readonly DiskView[], node: string, args: readonly string[]): Rebuild[] {
  const own = disks.filter(({ copies }) => copies.some((copy) => copy.node === node));
  const devices = new Map<string, string>();
  for (const word of args) {
    const [, name, device] = /^([^=]+)=(.+)$/.exec(word) ?? [];
    if (name === undefined) throw invalid("--copy", `write '${word}' as DISK=DEVICE, such as data=/dev/sdb`);
    const disk = own.find((one) => same(one.name, name));
    if (disk === undefined) throw invalid("--copy", `${node} has no copy of a disk '${name}'. See: muster disk list`);
    if (disk.pool !== undefined)
      throw invalid("--copy", `pool '${disk.pool}' rebuilds the copy of '${disk.name}'. Leave it out`);
    if (devices.has(disk.name)) throw invalid("--copy", `'${disk.name}' is listed twice`);
    devices.set(disk.name, device!);
  }
  return own.map(({ name, pool }) => ({ disk: name, device: devices.get(name) ?? null, ...(pool && { pool }) }));
}

/** @returns null = the machine is in no cluster @throws MusterError if it is anything but this node */
async function membershipOf(
  client: ClusterClient,
  host: string,
  node: NodeAnswer,
  options: SshOptions,
): Promise<{ readonly runs: boolean } | null> {
  type Facts = { readonly clusterId: string; readonly cluster: string; readonly node: string; readonly runs: boolean };
  const facts = askOverSsh<Facts>(host, ["node", "stop", "--dry-run"], options, "MUSTER_NOT_MEMBER");
  if (facts === null) return null;
  const { id } = await client.ask("cluster show");
  // A vacant node has no addresses, so this would be its old machine.
  if (facts.clusterId === id && facts.node === node.name && node.addresses.length > 0) return facts;
  throw invalid(
    "--with",
    `${host} is node ${facts.node} of cluster ${facts.cluster}. ` +
      "If it no longer belongs to that cluster, run there: muster node reset --force",
  );
}

function notesOn({ name, properties }: NodeAnswer, rebuilds: readonly Rebuild[]): string[] {
  const fence =
    `The new machine has no fence agent at first, because the FenceParameters of ${name} may name the old one. ` +
    `Correct them, and then run: ${muster`node set ${name} ${`FenceAgent=${properties["FenceAgent"]}`}`}`;
  const left = ({ disk, pool }: Rebuild): string =>
    pool === undefined
      ? `Disk '${disk}' has one copy until you name a device on the new machine: ` +
        muster`disk replace ${disk} --copy ${name}:DEVICE`
      : `Disk '${disk}' has one copy until its pool rebuilds the other. To give it a device of the new machine: ` +
        muster`pool add-device ${pool} --device ${name}:DEVICE`;
  return [...(properties["FenceAgent"] ? [fence] : []), ...rebuilds.filter(({ device }) => device === null).map(left)];
}

function stepsOf(name: string, host: string | undefined, hasJoined: boolean, rebuilds: readonly Rebuild[]): string[] {
  const joining = [
    `The old machine of ${name} would be removed from the cluster. ${name} would keep its id, settings and site, ` +
      "and its places in the lists of owners.",
    "The cluster's keys and root token would be replaced, as by: muster cluster rotate-keys",
    host === undefined
      ? `A command would be printed with which the new machine joins as ${name}.`
      : `${host} would join over ssh as ${name}.`,
  ];
  return [
    ...(hasJoined ? [`${host} is already node ${name}. Its service would be started if it does not run.`] : joining),
    ...rebuilds
      .filter(({ device }) => device !== null)
      .map(({ disk, device }) => `${device} would be checked, and filled from the other copy of disk '${disk}'.`),
  ];
}

/** Locks the old machine out. @returns a join token, which must be newer than the keys */
async function vacate(client: ClusterClient, node: string, limitMs: number): Promise<string> {
  const { note } = await client.command({ verb: "node.replace", node }, { timeoutMs: limitMs });
  printNote(note ?? `Removed the old machine of ${node} from the cluster.`);
  await followRotation(client, limitMs, `Repeat this command to finish the replacement of ${node}.`);
  printNote([AFTER_ROTATION, ...(await rolesWithKeys(client)).map(roleKeyAdvice)].join("\n"));
  return (await client.procedure("node token", {})).token;
}

/** Through `disk.replace`, on a node that is up. @throws MusterError if a device cannot be used */
export async function rebuildCopies(
  client: ClusterClient,
  node: string,
  rebuilds: readonly Rebuild[],
  { force, wait }: ReplaceOptions,
): Promise<void> {
  const named = rebuilds.filter(({ device }) => device !== null);
  if (named.length === 0) return;
  const syncOf = async (disk: string): Promise<OperationView | undefined> =>
    (await client.ask("operation list")).find(
      (one) => one.kind === "disk.sync" && one.status === "running" && one.resource === disk && one.node === node,
    );
  const seen = await scan(client);
  for (const { disk: resource, device } of named) {
    const disk = findDisk(await client.ask("disk list"), resource);
    const copy = copyOnNewHost(seen, disk, `${node}:${device}`, force === true);
    const present = disk.copies.find((one) => `${one.node}:${one.device}` === copy);
    // A repeated command must not begin a synchronization again.
    if (present !== undefined && (present.isComplete || (await syncOf(resource))?.progress)) continue;
    await client.command({ verb: "disk.replace", resource, node, copy, ...(force && { force }) });
    printNote(`${copy} is being filled from the other copy of disk '${resource}'.`);
  }
  for (const { disk } of wait === false ? [] : named) {
    const sync = await syncOf(disk);
    if (sync !== undefined)
      printNote((await followOperation(client, String(sync.id), Number.POSITIVE_INFINITY)).result);
  }
}
