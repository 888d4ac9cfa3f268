import type { BackupTaskView } from "../../../model/backups/views.ts";
import { Badge } from "../../parts/StateMark.tsx";
import type { Variant } from "../../parts/StateMark.tsx";

const VARIANTS: Readonly<Record<BackupTaskView["state"], Variant>> = {
  None: "off",
  Succeeded: "good",
  Waiting: "busy",
  Running: "busy",
  Overdue: "warn",
  Failed: "bad",
};

export function TaskMark({ task: { state } }: { readonly task: BackupTaskView }) {
  return <Badge variant={VARIANTS[state]} word={state === "None" ? "None yet" : state} />;
}
