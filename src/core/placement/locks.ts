import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { lockedResources } from "../context/status-bits.ts";
import { isOnHold } from "../state/on-hold.ts";
import { whySlotsForbidMove } from "../state/replicas.ts";
import { whyCopyForbidsStop } from "../state/unmanaged-copies.ts";

export function whyOnHold(context: StepContext, group: GroupRecord): string | null {
  return isOnHold(context.state, group) ? "it is on hold" : null;
}

/** Why a role does not leave its node even after a failure, as the end of a sentence; null = it may. */
export function whyPinned(context: StepContext, group: GroupRecord): string | null {
  const onHold = whyOnHold(context, group);
  if (onHold !== null) return onHold;
  const locked = lockedResources(context, group)[0];
  return locked === undefined ? null : `resource '${locked.name}' is locked`;
}

/** Why a role may not leave its node without force, as the end of a sentence; null = it may. */
export function whyLocked(context: StepContext, group: GroupRecord): string | null {
  if (numberPropertyOf(groupProperties, group.properties, "LockedFromMoving") === 1)
    return "it is locked from moving (LockedFromMoving)";
  const { state } = context;
  return whyPinned(context, group) ?? whyCopyForbidsStop(state, group) ?? whySlotsForbidMove(state, group);
}

/** Why one of the roles that must move along cannot leave; null = all can. */
export function whyCompanionStays(
  context: StepContext,
  companions: readonly GroupRecord[],
  why: typeof whyLocked = whyLocked,
): string | null {
  for (const one of companions) {
    const reason = why(context, one);
    if (reason !== null) return `'${one.name}', which must run with it, cannot leave: ${reason}`;
  }
  return null;
}
