import { invalid, MusterError } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { MIGRATION_KINDS } from "../../model/migrations.ts";
import type { MigrationKind } from "../../model/migrations.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { OPERATION_OUTCOMES } from "../../model/operations.ts";
import type { StepContext } from "../context/context.ts";
import { quote } from "../context/text.ts";
import { allOperations } from "../operations/steps.ts";
import { whyNotMigrated } from "../roles/migration-obstacles.ts";
import { requireText } from "../state/resolve.ts";
import { vmOf, runningSpecOf } from "../state/vms.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { addOperation, closeOperation } from "./operations.ts";

export const migrationsHandlers = { "migration.record": recordMigration } satisfies Partial<Handlers>;

/** The same command may come late or twice. */
function recordMigration(configuring: Configuring, command: CommandOf<"migration.record">): Reaction {
  const [{ state }, { attempt, status }] = [configuring, command];
  const [from, to] = [requireText(command.from, "from"), requireText(command.to, "to")];
  if (!Number.isSafeInteger(attempt)) throw invalid("attempt", "a whole number is required");
  if (status !== undefined && !OPERATION_OUTCOMES.includes(status))
    throw invalid("status", `one of ${OPERATION_OUTCOMES.join(", ")} is required`);
  const resource = state.tables.resources.get(requireText(command.resource, "resource"));
  if (resource === undefined) return NO_REACTION;
  const title = `Migrate '${state.tables.groups.get(resource.group)!.name}' from ${from} to ${to}`;
  const operation =
    allOperations(state).find((one) => one.attempt === attempt && one.resource === resource.id) ??
    addOperation(configuring, { kind: "vm.migrate", resource: resource.id, node: from, title, attempt });
  return status === undefined || operation.status !== "running"
    ? NO_REACTION
    : closeOperation(configuring, operation, status, requireText(command.result, "result"));
}

/**
 * Refuses a move of a running VM that cannot be made in the way that was asked for. A guest with a shared disk is
 * shut down only on request, because its guest cluster would fail over.
 *
 * @throws MusterError MUSTER_MIGRATION_IMPOSSIBLE, MUSTER_INVALID_ARGUMENT
 */
export function refuseMigration(context: StepContext, group: GroupRecord, to: NodeId, asked?: MigrationKind): void {
  const { state } = context;
  const vm = vmOf(state, group.id);
  if (asked !== undefined && !MIGRATION_KINDS.includes(asked))
    throw invalid("migration", `one of ${MIGRATION_KINDS.join(", ")} is required`);
  if (asked !== undefined && vm === undefined) throw invalid("migration", `'${group.name}' is not a virtual machine`);
  if (vm === undefined || context.resource(vm.id).state !== "Online") return;
  const hasSharedDisk = runningSpecOf(state, vm)?.disks.some(({ kind }) => kind === "iscsi") === true;
  const kind = asked ?? (hasSharedDisk ? "live" : null);
  const reason = kind === null ? null : whyNotMigrated(state, vm, kind, to);
  if (reason === null) return;
  const [role, node] = [quote(group.name), context.nodeName(to)];
  const command =
    whyNotMigrated(state, vm, "quick", to) === null
      ? `muster role move ${role} --to ${node} --migration quick`
      : `muster role move ${role} --to ${node} --migration restart`;
  throw new MusterError("MUSTER_MIGRATION_IMPOSSIBLE", { name: group.name, kind: kind!, reason, command });
}
