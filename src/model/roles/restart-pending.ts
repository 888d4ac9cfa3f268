import type { PropertyDefinition } from "../properties/definition.ts";
import { STOPS_OTHER_COPIES } from "../properties/generic-service.ts";
import { healthCheckProperties } from "../properties/health-checks.ts";
import { programLimitProperties } from "../properties/program-limits.ts";
import { quoteWord } from "../text/quote.ts";
import { AgentProperty } from "./agents.ts";

/** Compares the configured values with the running ones. */

/** A setting before and after a change, as people write it. Secrets are hidden. */
export interface SettingChange {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

/** A value that a running resource was started with (`from`), and the one that its next start will use (`to`). */
export interface PendingChange extends SettingChange {
  readonly resource: string;
}

/** "Address 10.0.0.63 → 10.0.0.73" */
export function changeText({ name, from, to }: SettingChange): string {
  if (from === "" && to === "") return `${name} (changed)`;
  return `${name} ${from || "(none)"} → ${to || "(none)"}${from === to ? " (changed)" : ""}`;
}

/** One line for each resource, with the command that restarts it. */
export function pendingLines(changes: readonly PendingChange[] = []): string[] {
  return [...Map.groupBy(changes, ({ resource }) => resource)].map(
    ([resource, own]) =>
      `Restart pending: ${own.map(changeText).join("; ")}. Next: muster resource restart ${quoteWord(resource)}`,
  );
}

/** Read at each check or at the stop, by every type that has them. */
const READ_WHILE_RUNNING: ReadonlySet<string> = new Set([
  ...healthCheckProperties.map(({ name }) => name),
  AgentProperty.CheckLevel,
  "StopTimeout",
  "StopSignal",
  "StopCommand",
  "ConfigTestCommand",
  "ReloadSignal",
  STOPS_OTHER_COPIES,
  "DeregisterOnOffline",
]);

/** A task reads all its other values for each run. */
const READ_AT_START_OF_TASK: readonly string[] = [
  "Schedule",
  "TimeZone",
  "User",
  ...programLimitProperties.map(({ name }) => name),
];

/** Whether a new value of a private property takes effect only at the next start of the resource. */
export function needsRestart(type: string, { name, stored, live }: PropertyDefinition): boolean {
  if (type === "Scheduled Task") return READ_AT_START_OF_TASK.includes(name);
  return stored !== true && live !== true && !READ_WHILE_RUNNING.has(name);
}
