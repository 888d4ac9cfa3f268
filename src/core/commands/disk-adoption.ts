import { invalid, notNow } from "../../model/errors.ts";
import { deviceOfCopy, isOutside } from "../../model/storage/disk-ledger.ts";
import type { OutsideCopy } from "../../model/storage/disk-ledger.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { ADOPTED_FROM, DRBD_RESOURCE_NAME } from "../../model/storage/plain-drbd.ts";
import { muster } from "../../model/text/quote.ts";
import { replicationAddresses } from "../networks/traffic.ts";
import { followingCopy } from "../state/disk-copies.ts";
import { groupOf, requireBag, requireText } from "../state/resolve.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { checkCopy, findReplicated, followList, newDiskId, newDiskSettings } from "./disk-copies.ts";
import { putCopies, putOutside } from "./disk-copies.ts";
import { addDisk } from "./disks.ts";
import { logChanged, NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { resourcesHandlers } from "./resources.ts";

/** Replicated disks that come from a plain DRBD resource, or become one (docs/proofs/take-over.md). */

export const diskAdoptionHandlers = {
  "disk.adopt": adoptDisk,
  "disk.claim": claimCopy,
  "disk.release": releaseDisk,
} satisfies Partial<Handlers>;

function checkOutside(value: unknown): OutsideCopy {
  const { copy, address } = requireBag(value, "copies");
  const text = requireText(copy, "copies");
  if (nodeOfCopy(text) === "" || deviceOfCopy(text) === "") throw invalid("copies", `write '${text}' as HOST:DEVICE`);
  return { copy: text, address: requireText(address, "copies") };
}

function adoptDisk(configuring: Configuring, command: CommandOf<"disk.adopt">): Reaction {
  const { state } = configuring;
  const { name, fileSystem } = command;
  if (!Array.isArray(command.copies) || command.copies.length !== 2) throw invalid("copies", "two are required");
  const [first, second] = command.copies.map(checkOutside) as [OutsideCopy, OutsideCopy];
  const outside = [{ ...first, copy: checkCopy(state, first.copy, "copies") }, second];
  const drbd = requireText(command.drbd, "drbd");
  if (!DRBD_RESOURCE_NAME.test(drbd)) throw invalid("drbd", "it is not the name of a DRBD resource");
  const id = newDiskId(configuring);
  const settings = [...newDiskSettings(state, command.network), `${ADOPTED_FROM}=${drbd}`];
  const uuid = requireText(command.uuid, "uuid");
  const added = { verb: "disk.add", driver: "drbd", name, id, settings, fileSystem, uuid } as const;
  const copies = outside.map(({ copy }) => copy);
  const reaction = addDisk(configuring, added, copies);
  putOutside(state, id, outside);
  return reaction;
}

/** The first copy is claimed only when the other one cannot be promoted, so it has every write. */
function claimCopy(configuring: Configuring, command: CommandOf<"disk.claim">): Reaction {
  const { state } = configuring;
  const before = findReplicated(state, command.resource);
  const { resource, disk, copies, outside } = before;
  const old = requireText(command.outside, "outside");
  if (!isOutside(before, old) || outside!.isLeaving === true) return NO_REACTION;
  const following = followingCopy(before);
  const copy = checkCopy(state, command.copy, "copy");
  if (following !== undefined && (old !== following || copy !== old))
    throw invalid("copy", `the copy ${following} must take the disk over first`);
  const others = outside!.copies.filter((one) => one.copy !== old);
  putOutside(state, disk.id, others);
  putCopies(state, disk.id, following === undefined ? {} : { complete: [copy] });
  const privateProperties = { DiskCopies: copies.map((one) => (one === old ? copy : one)) };
  const set = { verb: "resource.set", resource: resource.id, privateProperties } as const;
  const reaction = copy === old ? NO_REACTION : resourcesHandlers["resource.set"](configuring, set);
  return (context) => {
    reaction(context);
    const text = `Disk '${resource.name}' has adopted the copy on ${nodeOfCopy(copy)}.`;
    logChanged(context, groupOf(state, resource).name, text, resource.name);
    followList(context, before);
    return null;
  };
}

function releaseDisk({ state }: Configuring, command: CommandOf<"disk.release">): Reaction {
  const replicated = findReplicated(state, command.resource);
  const { resource, disk, copies, outside } = replicated;
  const group = groupOf(state, resource);
  if (group.name !== AVAILABLE_STORAGE)
    throw notNow(
      `Disk '${resource.name}' belongs to role '${group.name}', which must not start without it.`,
      `${muster`role stop ${group.name}`} && ${muster`role delete ${group.name}`}`,
    );
  if (resourceWantedOnline(group, resource))
    throw notNow(`Disk '${resource.name}' is set to online.`, muster`resource stop ${resource.name}`);
  const addressOf = (copy: string): string => replicationAddresses(state, replicated, nodeOfCopy(copy)).local ?? "";
  const leaving = copies.map(
    (copy) => outside?.copies.find((one) => one.copy === copy) ?? { copy, address: addressOf(copy) },
  );
  putOutside(state, disk.id, leaving, true);
  return NO_REACTION;
}
