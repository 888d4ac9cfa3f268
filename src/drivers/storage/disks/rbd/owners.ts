import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import type { RbdImage } from "../../../../model/storage/rbd.ts";
import { FENCE_MS, lift } from "../../ceph/blocklist.ts";
import type { Blocklist } from "../../ceph/blocklist.ts";
import { attempt, commandFor, failure, run } from "../../ceph/programs.ts";
import type { Claimant } from "../../contract.ts";
import { localClients } from "./mappings.ts";

/**
 * The clients that have owned an image, kept in Ceph: a forced start or a restore can lose the list in the cluster's
 * log. Each is one key of the object `muster.IMAGE` in the image's pool, so a late start cannot overwrite a newer one.
 *
 * The image's own metadata would not do. Changing it takes the image's lock from the owner, and a copy or clone
 * inherits it, so that starting the copy would fence the owner of the original.
 */

export interface Owner {
  /** A digest of the cluster's id. */
  readonly cluster: string;
  readonly generation: number;
  /** A digest of the node's name and machine id. */
  readonly machine: string;
  /** `IP:0/NONCE`. */
  readonly client: string;
}

export type Starter = Pick<Claimant, "clusterId" | "generation" | "nodeName">;

const MACHINE_ID = "/etc/machine-id";
/** Requests of a client that is gone may still be in the network or in the queue of an OSD. */
const LIFT_AFTER_MS = 10 * 60_000;

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}

/** A start on this machine, before it has a client. */
export function startOf({ clusterId, generation, nodeName }: Starter): Omit<Owner, "client"> {
  const machineId = existsSync(MACHINE_ID) ? readFileSync(MACHINE_ID, "utf8") : "";
  return { cluster: digest(clusterId), generation, machine: digest(`${nodeName} ${machineId}`) };
}

function keyOf({ cluster, generation, machine: hostDigest, client }: Owner): string {
  return `${cluster} ${generation} ${hostDigest} ${client}`;
}

function argsFor({ pool, name }: RbdImage, command: string, ...rest: readonly string[]): string[] {
  return ["--pool", pool, command, `muster.${name}`, ...rest];
}

/** Oldest first. */
export async function readOwners(image: RbdImage): Promise<Owner[]> {
  const result = await attempt(image, "rados", argsFor(image, "listomapkeys"));
  if (result.code !== 0 && !/omap key set .*No such file/.test(result.errors)) throw failure(image, "rados", result);
  return [...result.output.matchAll(/^(\w+) (\d+) (\w+) (\S+)$/gm)]
    .map(([, cluster, generation, hostDigest, client]) => ({
      cluster: cluster!,
      generation: Number(generation),
      machine: hostDigest!,
      client: client!,
    }))
    .sort((one, other) => one.generation - other.generation);
}

/** May be repeated. */
export async function addOwner(image: RbdImage, owner: Owner): Promise<void> {
  await run(image, "rados", argsFor(image, "setomapval", keyOf(owner), "-"));
}

/** Only for an owner that is fenced or gone. */
export async function removeOwner(image: RbdImage, owner: Owner): Promise<void> {
  await run(image, "rados", argsFor(image, "rmomapkey", keyOf(owner)));
}

/**
 * Creates an image, and forgets the owners of a removed image that had its name. `rbd rm` leaves them, and those of
 * another cluster would refuse the first start. They need no fence, because Ceph names an image's data by its id, and
 * a new image has a new one. They are read first, so that none of them can be a client of the new image.
 *
 * @param create gives the name to a new image, and must fail if an image has that name
 */
export async function createWithoutOwners(image: RbdImage, create: () => Promise<unknown>): Promise<void> {
  const former = await readOwners(image);
  await create();
  for (const owner of former) await removeOwner(image, owner);
}

/** Whether the start must not fence this owner without an administrator's consent. */
export function isAhead(owner: Owner, start: Omit<Owner, "client">): boolean {
  return owner.cluster !== start.cluster || owner.generation > start.generation;
}

/** Keeps the blocklist short. Only the machine that had a client can prove that it is gone. */
export async function liftOwnFences(
  image: RbdImage,
  hostDigest: string,
  owners: readonly Owner[],
  blocklist: Blocklist,
): Promise<void> {
  const living = localClients();
  const isOld = (client: string): boolean => blocklist.get(client)! - FENCE_MS < Date.now() - LIFT_AFTER_MS;
  const gone = owners.filter((one) => one.machine === hostDigest && !living.includes(one.client) && isOld(one.client));
  if (gone.length === 0) return;
  const left = await lift(
    image,
    gone.map(({ client }) => client),
  );
  for (const owner of gone.filter(({ client }) => !left.has(client))) await removeOwner(image, owner);
}

/** For a message: the command that makes Muster forget an owner. */
export function removalCommand(image: RbdImage, owner: Owner): string {
  return commandFor(image, "rados", ...argsFor(image, "rmomapkey", keyOf(owner)));
}
