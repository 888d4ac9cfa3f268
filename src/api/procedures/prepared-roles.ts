import { isClusterAddress, levelOf } from "../../core/index.ts";
import { optionArgs } from "../../model/activities.ts";
import type { Command } from "../../model/commands/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { SERVICE_NAME } from "../../model/properties/generic-service.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { inUseText, TAKE_OVER_LEVEL } from "../../model/take-over.ts";
import { muster } from "../../model/text/quote.ts";
import { addressesIn, holdersOf } from "./old-addresses.ts";
import { nodesToFix } from "./units.ts";
import type { Work } from "./work.ts";

/** New roles that replace a service outside the cluster (model/take-over.ts). */

type Typed = Pick<ResourceRecord, "type" | "privateProperties">;

/** @throws MusterError MUSTER_LEVEL_TOO_LOW */
export function requireTakeOverLevel({ state }: Work, what: string): void {
  const level = levelOf(state);
  if (level < TAKE_OVER_LEVEL) throw new MusterError("MUSTER_LEVEL_TOO_LOW", { what, needed: TAKE_OVER_LEVEL, level });
}

export function unitsIn(resources: readonly Typed[]): string[] {
  return resources.flatMap(({ type, privateProperties }) =>
    traitsOf(type).mayRunUnmanaged ? String(privateProperties[SERVICE_NAME]) : [],
  );
}

/** For the refusal of a new role that would start at once. @throws the error, with advice if an address is in use */
export async function refuseOccupied(work: Work, commands: readonly Command[], error: unknown): Promise<never> {
  const { code, details } = MusterError.from(error);
  const mayBeHeld = code === "MUSTER_ADDRESS_IN_USE" || code === "MUSTER_RUNS_NOWHERE";
  const addresses = mayBeHeld && !arePrepared(commands) ? addressesIn(resourcesMadeBy(commands)) : [];
  const free = addresses.filter(({ address }) => !isClusterAddress(work.state, address));
  if ((await holdersOf(work, free)).length === 0) throw error;
  const next =
    "If the role is to replace the service at that address, create it stopped: " +
    "add --no-start, or 'online: false' in a cluster file. Otherwise choose another address.";
  throw new MusterError(code, { ...details, next }, { cause: error });
}

function arePrepared(commands: readonly Command[]): boolean {
  return commands.some((one) => one.verb === "group.create" && one.isPrepared === true);
}

function resourcesMadeBy(commands: readonly Command[]): Typed[] {
  return commands.flatMap((one) =>
    one.verb === "resource.create" ? { type: one.type, privateProperties: one.privateProperties ?? {} } : [],
  );
}

/**
 * For a new role that is prepared: warns of what the old service still has.
 *
 * @param isFixed its units are stopped now
 * @returns the advice on its takeover, if it needs one
 */
export async function adviceOnOccupants(work: Work, name: string, commands: readonly Command[], isFixed: boolean) {
  if (!arePrepared(commands)) return [];
  const resources = resourcesMadeBy(commands);
  const units = isFixed ? [] : unitsIn(resources);
  const [holders, unfixed] = await Promise.all([holdersOf(work, addressesIn(resources)), nodesToFix(work, units)]);
  for (const holder of holders) work.warn(`${inUseText(holder)}.`);
  if (unfixed.length > 0)
    work.warn(`${units.join(", ")} runs or would start on ${unfixed.join(", ")} without the cluster.`);
  if (holders.length + unfixed.length === 0) return [];
  const command = muster`role start ${name} --when-free ${optionArgs({ fix: unfixed.length > 0 })}`;
  return [`Run this, and then stop the old service: ${command}`];
}
