import { muster } from "../text/quote.ts";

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

/** How to bring back the settings that a resource runs with. */
export interface FormerSettings {
  /** null = only secrets have changed. */
  readonly command: string | null;
  /** The command is accepted only while the role is stopped. */
  readonly needsStop: boolean;
  /** The changed secrets, which no command can show. */
  readonly secrets: readonly string[];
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
      `Restart pending: ${own.map(changeText).join("; ")}. Next: ${muster`resource restart ${resource}`}`,
  );
}
