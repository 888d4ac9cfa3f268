import { changeText } from "../../model/status/restart-pending.ts";
import type { PendingChange } from "../../model/status/restart-pending.ts";
import { ActionButton } from "./Actions.tsx";
import { Notice } from "./Notice.tsx";

/** Settings that are saved but not in force yet, with the restart that applies them. */
export function RestartPending({
  changes = [],
  role,
}: {
  changes?: readonly PendingChange[] | undefined;
  role: string;
}) {
  return (
    <>
      {[...Map.groupBy(changes, ({ resource }) => resource)].map(([resource, own]) => (
        <Notice key={resource} variant="warn">
          <span>
            <strong>Restart pending:</strong> {own.map(changeText).join("; ")}
          </span>
          <ActionButton
            choice={{ name: "resource restart", subjects: [resource] }}
            text={`Restart ${resource}`}
            role={role}
          />
        </Notice>
      ))}
    </>
  );
}
