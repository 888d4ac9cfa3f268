import type { Effect, ReportInput } from "../../model/inputs.ts";
import { MIGRATION_CANCELLED } from "../../model/vms/migrations.ts";

/** The report that a monitor sends when an order has succeeded. */
export function expectedAnswer({ id, action, migration }: Effect): Pick<ReportInput, "effect" | "state" | "status"> {
  if (action === "receive") return { effect: id, state: "incoming", status: { ticket: "" } };
  if (migration === undefined)
    return { effect: id, state: action === "online" || action === "resume" ? "online" : "offline" };
  const outcome =
    action === "send"
      ? ({ phase: "sent", percent: 100, text: "its memory was copied" } as const)
      : ({ phase: "failed", percent: 0, text: MIGRATION_CANCELLED } as const);
  return { effect: null, state: "online", status: { sending: { attempt: migration.attempt, ...outcome } } };
}
