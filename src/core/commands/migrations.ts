import { invalid, MusterError } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { MoveFlags } from "../../model/inputs.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { OPERATION_OUTCOMES } from "../../model/operations.ts";
import { muster } from "../../model/text/quote.ts";
import { MIGRATION_KINDS } from "../../model/vms/migrations.ts";
import type { StepContext } from "../context/context.ts";
import { allOperations } from "../operations/steps.ts";
import { whyNotMigrated } from "../roles/migration-obstacles.ts";
import { companionsOf, whyGuestForbidsMove } from "../roles/moving.ts";
import { requireText } from "../state/resolve.ts";
import { vmOf } from "../state/vms.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { addOperation, closeOperation } from "./operations.ts";

export const migrationsHandlers = { "migration.record": recordMigration } satisfies Partial<Handlers>;

/** The same command may come late or twice. */
function recordMigration(configuring: Configuring, command: CommandOf<"migration.record">): Reaction {
  const { state } = configuring;
  const { attempt, status } = command;
  const from = requireText(command.from, "from");
  const to = requireText(command.to, "to");
  if (!Number.isSafeInteger(attempt)) throw invalid("attempt", "a whole number is required");
  if (status !== undefined && !OPERATION_OUTCOMES.includes(status))
    throw invalid("status", `one of ${OPERATION_OUTCOMES.join(", ")} is required`);
  const resource = state.tables.resources.get(requireText(command.resource, "resource"));
  if (resource === undefined) return NO_REACTION;
  const subject = state.tables.groups.get(resource.group)!.name;
  const activity = { name: "vm.migrate", subject, values: { from, to } } as const;
  const operation =
    allOperations(state).find((one) => one.attempt === attempt && one.resource === resource.id) ??
    addOperation(configuring, { kind: "vm.migrate", resource: resource.id, node: from, attempt }, activity);
  return status === undefined || operation.status !== "running"
    ? NO_REACTION
    : closeOperation(configuring, operation, status, requireText(command.result, "result"));
}

/**
 * Refuses a move of a running VM that cannot be made in the way that was asked for, and one that would shut a guest
 * down unless that was asked for.
 *
 * @throws MusterError MUSTER_MIGRATION_IMPOSSIBLE, MUSTER_INVALID_ARGUMENT
 */
export function refuseMigration(context: StepContext, group: GroupRecord, to: NodeId, flags: MoveFlags): void {
  const { state } = context;
  const vm = vmOf(state, group.id);
  const asked = flags.migration;
  const hasGuest = [group, ...companionsOf(context, group, flags)].some(({ id }) => vmOf(state, id) !== undefined);
  if (asked !== undefined && !MIGRATION_KINDS.includes(asked))
    throw invalid("migration", `one of ${MIGRATION_KINDS.join(", ")} is required`);
  if (asked !== undefined && !hasGuest) throw invalid("migration", `'${group.name}' is not a virtual machine`);
  const isRunning = vm !== undefined && context.resource(vm.id).state === "Online";
  const own = isRunning && asked !== undefined ? whyNotMigrated(state, vm, asked, to) : null;
  const reason = own ?? whyGuestForbidsMove(context, group, to, flags);
  if (reason === null) return;
  const canBeSaved = whyGuestForbidsMove(context, group, to, { ...flags, migration: "quick" }) === null;
  const node = context.nodeName(to);
  throw new MusterError("MUSTER_MIGRATION_IMPOSSIBLE", {
    name: group.name,
    kind: asked ?? "live or quick",
    reason,
    command: canBeSaved
      ? muster`role move ${group.name} --to ${node} --migration quick`
      : muster`role move ${group.name} --to ${node} --migration restart`,
  });
}
