import { invalid, MusterError } from "../../model/errors.ts";
import type { Stamp } from "../../model/inputs.ts";
import { RECOVERY_CODES } from "../../model/logins/second-factors.ts";
import type { SecondFactorRecord } from "../../model/logins/second-factors.ts";
import { SECOND_FACTORS_MAX } from "../state/limits.ts";
import { foldName } from "../state/order.ts";
import { requireText } from "../state/resolve.ts";
import { nameOfOwner, ownerNamed, secondFactorOfOwner } from "../state/second-factors.ts";
import type { ClusterState } from "../state/state.ts";
import { findUser } from "../state/users.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { logged, revisionAt } from "./users.ts";

/** The node that is asked checks a code. These commands store the result, so that every node refuses its reuse. */
export const secondFactorHandlers = {
  "second-factor.set": setSecondFactor,
  "second-factor.use": useSecondFactor,
  "second-factor.move": moveSecondFactor,
  "second-factor.reset": resetSecondFactor,
} satisfies Partial<Handlers>;

function setSecondFactor({ state, stamp }: Configuring, command: CommandOf<"second-factor.set">): Reaction {
  const name = requireText(command.user, "user");
  const owner = ownerNamed(state, name) ?? findUser(state, name).id;
  const { recoveryHashes, lastStep = 0 } = command;
  if (!Array.isArray(recoveryHashes) || recoveryHashes.length > RECOVERY_CODES)
    throw invalid("recoveryHashes", `a list of at most ${RECOVERY_CODES} hashes is required`);
  const entryId = command.entryId === undefined ? undefined : requireText(command.entryId, "entryId");
  const record: SecondFactorRecord = {
    owner,
    secret: requireText(command.secret, "secret"),
    recoveryHashes: recoveryHashes.map((hash) => requireText(hash, "recoveryHashes")),
    ...(entryId !== undefined && { entryId }),
    revision: revisionAt(stamp),
    sinceWallMs: stamp.wallTimeMs,
    lastStep: checkStep(lastStep, "lastStep"),
  };
  const { secondFactors } = state.tables;
  const former = secondFactorOfOwner(state, owner, entryId);
  if (former?.revision !== command.replaces)
    throw invalid("user", `the second factor of '${name}' has changed in the meantime`);
  // The user was renamed in the directory, and has a name that another user with a second factor had before.
  if (secondFactors.has(foldName(owner)) && foldName(former!.owner) !== foldName(owner))
    throw invalid("user", `an earlier user named '${name}' still has a second factor. An administrator can reset it`);
  if (former === undefined && secondFactors.size >= SECOND_FACTORS_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of second factors", limit: SECOND_FACTORS_MAX });
  if (former !== undefined) secondFactors.remove(foldName(former.owner));
  secondFactors.put(foldName(owner), record);
  return logged(`User '${nameOfOwner(state, owner)}' has a new second factor.`);
}

function useSecondFactor({ state }: Configuring, command: CommandOf<"second-factor.use">): Reaction {
  const { recoveryHash, revision } = command;
  const stored = state.tables.secondFactors.get(foldName(requireText(command.owner, "owner")));
  const used = new MusterError("MUSTER_CODE_REFUSED");
  if (stored === undefined || stored.revision !== revision) throw used;
  const factor = followRename(state, stored, command.user);
  const key = foldName(factor.owner);
  if (recoveryHash === undefined) {
    const step = checkStep(command.step, "step");
    if (step <= factor.lastStep) throw used;
    state.tables.secondFactors.put(key, { ...factor, lastStep: step });
    return NO_REACTION;
  }
  if (!factor.recoveryHashes.includes(recoveryHash)) throw used;
  const recoveryHashes = factor.recoveryHashes.filter((hash) => hash !== recoveryHash);
  state.tables.secondFactors.put(key, { ...factor, recoveryHashes });
  const name = nameOfOwner(state, factor.owner);
  return logged(`User '${name}' has used a recovery code, and has ${recoveryHashes.length} left.`);
}

function moveSecondFactor({ state }: Configuring, command: CommandOf<"second-factor.move">): Reaction {
  const stored = state.tables.secondFactors.get(foldName(requireText(command.owner, "owner")));
  if (stored === undefined || stored.revision !== command.revision)
    throw invalid("owner", "its second factor has changed in the meantime");
  const factor = followRename(state, stored, command.user);
  if (factor === stored) throw invalid("user", "a name of a directory without a second factor is required");
  state.tables.secondFactors.put(foldName(factor.owner), factor);
  return logged(`User '${stored.owner}' is now named '${factor.owner}', and keeps the second factor.`);
}

/** Frees the former name of a directory's user, which another person may get. @param name the present one */
function followRename({ tables }: ClusterState, factor: SecondFactorRecord, name: unknown): SecondFactorRecord {
  const owner = requireText(name ?? factor.owner, "user");
  if (!owner.includes("@") || !factor.owner.includes("@") || tables.secondFactors.has(foldName(owner))) return factor;
  tables.secondFactors.remove(foldName(factor.owner));
  return { ...factor, owner };
}

/** Without this, sessions from before the second factor was set up would be valid again after its reset. */
function revokeSessions({ tables: { users, revokedLogins } }: ClusterState, owner: string, stamp: Stamp): void {
  const user = users.get(owner);
  if (user === undefined) revokedLogins.put(owner, { logins: [], throughWallMs: stamp.wallTimeMs });
  else if (user.password !== undefined)
    users.put(owner, { ...user, password: { ...user.password, revision: revisionAt(stamp) } });
}

function resetSecondFactor({ state, stamp }: Configuring, command: CommandOf<"second-factor.reset">): Reaction {
  const { owner } = findSecondFactor(state, requireText(command.user, "user"));
  state.tables.secondFactors.remove(foldName(owner));
  revokeSessions(state, owner, stamp);
  return logged(`The second factor of user '${nameOfOwner(state, owner)}' was reset. The password alone now logs in.`);
}

function findSecondFactor(state: ClusterState, name: string): SecondFactorRecord {
  const found = secondFactorOfOwner(state, ownerNamed(state, name) ?? "");
  if (found === undefined) throw new MusterError("MUSTER_SECOND_FACTOR_NOT_FOUND", { field: "user", name });
  return found;
}

function checkStep(step: unknown, field: string): number {
  if (typeof step !== "number" || !Number.isSafeInteger(step)) throw invalid(field, "a whole number is required");
  return step;
}
