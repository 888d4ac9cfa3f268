import type { Command } from "../model/commands/index.ts";
import { adviceOnDatabase } from "../model/database-templates.ts";
import { AVAILABLE_STORAGE } from "../model/disks.ts";
import { invalid } from "../model/errors.ts";
import type { Hypothesis } from "../model/explanations.ts";
import { isFileServer } from "../model/file-servers.ts";
import { ISCSI_TARGET_SERVER } from "../model/iscsi.ts";
import { newRole } from "../model/new-role.ts";
import type { NewRole } from "../model/new-role.ts";
import { SERVICE_NAME } from "../model/properties/generic-service.ts";
import { quoteWord } from "../model/quote.ts";
import { DATA_DIRECTORY } from "../model/references.ts";
import { serviceTemplateOf } from "../model/service-templates.ts";
import { isInside, parseSubnet } from "../model/subnets.ts";
import { findDisk } from "./disk-choice.ts";
import type { Asker } from "./queries.ts";

const PORT_MAX = 65_535;

/** The sender of commands: a Node program or the console. */
interface Sender {
  command(one: Command): Promise<{ readonly note: string | null }>;
  whatIf?(steps: readonly Hypothesis[]): Promise<unknown>;
}

/**
 * All or nothing: what is refused leaves no half of a role behind, whose name would then be taken.
 *
 * @param signal cancels it
 * @returns the cluster's warnings about the new resources
 */
export async function createRole(client: Sender, role: NewRole, signal?: AbortSignal): Promise<readonly string[]> {
  const [group, ...resources] = newRole(role);
  // A refusal must not even create and delete the role.
  await client.whatIf?.([group!, ...resources].map((command) => ({ what: "command", command })));
  signal?.throwIfAborted();
  await client.command(group!);
  try {
    const notes: string[] = [];
    for (const resource of resources) {
      signal?.throwIfAborted();
      const { note } = await client.command(resource);
      if (resource.verb === "resource.create" && note !== null) notes.push(note);
    }
    signal?.throwIfAborted();
    return notes;
  } catch (error) {
    // Its disks return to Available Storage.
    await client.command({ verb: "group.delete", group: role.name, force: true }).catch(() => undefined);
    throw error;
  }
}

/** Advice on decisions that a known service leaves to the administrator. */
export function adviceOn({ name, part }: NewRole): readonly string[] {
  const values = part?.privateProperties ?? {};
  if (part?.word === "database") return [adviceOnDatabase({ ...part.settings, ...values })];
  if (isFileServer(part?.type ?? ""))
    return ["To add a user and a share: muster share user add NAME, then muster share add NAME"];
  if (part?.type === ISCSI_TARGET_SERVER) return ["To add a target: muster iscsi target add NAME --initiators IQN"];
  const known = serviceTemplateOf(String(values[SERVICE_NAME] ?? ""));
  if (known === null) return [];
  const resource = quoteWord(`${name} ${part!.word}`);
  return [
    ...known.advice.map((advice) => advice.replace("ROLE", quoteWord(name))),
    ...(known.keepsData && values[DATA_DIRECTORY] === undefined
      ? [`Its data stays on each node. With a common disk: muster resource set ${resource} DataDirectory=PATH`]
      : []),
  ];
}

/** An address has the length of its network, so another length is refused rather than dropped. */
export async function addressOfRole(client: Asker, text: string | undefined): Promise<string | null> {
  const subnet = text === undefined ? null : parseSubnet(text);
  if (subnet === null) return text ?? null;
  const prefixes = (await client.ask("network list")).flatMap((network) => network.prefixes);
  const own = prefixes.filter((prefix) => isInside(subnet.address, prefix));
  if (own.length > 0 && !own.includes(subnet.prefix))
    throw invalid("--address", `${subnet.address} is in the network ${own[0]}. Leave out /${subnet.length}`);
  return subnet.address;
}

/** @throws MusterError unless it is a port */
export function portOfRole(text: string): number {
  const port = Number(text);
  if (!/^\d+$/.test(text) || port < 1 || port > PORT_MAX) throw invalid("--port", `a port from 1 to ${PORT_MAX}`);
  return port;
}

/**
 * The disks of `role create --disk NAME:/path`.
 *
 * @throws MusterError unless each is in Available Storage
 */
export async function disksOfRole(
  client: Asker,
  words: readonly string[],
): Promise<{ readonly name: string; readonly mountPoint: string }[]> {
  return Promise.all(
    words.map(async (word) => {
      const [, name, mountPoint = `/srv/${name}`] = /^([^:]+)(?::(\/.*))?$/.exec(word) ?? [];
      if (name === undefined) throw invalid("--disk", "write NAME or NAME:/path");
      const disk = await findDisk(client, name);
      if (disk.role !== AVAILABLE_STORAGE) throw invalid("--disk", `'${disk.name}' belongs to role '${disk.role}'`);
      return { name: disk.name, mountPoint: mountPoint.replace(/(?<=.)\/+$/, "") };
    }),
  );
}
