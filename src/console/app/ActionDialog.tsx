import { useEffect, useState } from "preact/hooks";
import type { Plan } from "../../model/explanations.ts";
import { chosen, commandOf, declared, labelOf, lineOf } from "../data/actions.ts";
import type { Action } from "../data/actions.ts";
import { command, Refusal } from "../data/api.ts";
import { say } from "../data/notices.ts";
import { CommandLine } from "../parts/CommandLine.tsx";
import { Dialog } from "../parts/Dialog.tsx";
import { PlanView } from "../parts/PlanView.tsx";
import { ActionOptions } from "./ActionOptions.tsx";

/** What an action would do, before it is done; and the line that does the same in a terminal. */
export function ActionDialog() {
  const action = chosen.value;
  return action === null ? null : <Planned key={`${action.name} ${action.subject}`} action={action} />;
}

type Planning =
  | { readonly kind: "planning" }
  | { readonly kind: "planned"; readonly plan: Plan | null }
  | { readonly kind: "refused"; readonly refusal: Refusal };

function Planned({ action }: { readonly action: Action }) {
  const [fields, setFields] = useState(action.fields ?? {});
  const [planning, setPlanning] = useState<Planning>({ kind: "planning" });
  const [isRunning, setRunning] = useState(false);
  const asked = commandOf({ ...action, fields });
  const line = lineOf(asked);
  useEffect(() => {
    let isOver = false;
    const settle = (next: Planning): void => void (isOver || setPlanning(next));
    command(asked, true).then(
      ({ plan }) => settle({ kind: "planned", plan }),
      (refusal: Refusal) => settle({ kind: "refused", refusal }),
    );
    return () => (isOver = true);
  }, [line]);
  const run = async (): Promise<void> => {
    setRunning(true);
    try {
      const { note } = await command(asked);
      chosen.value = null;
      say(note ?? `Done: ${line}`);
    } catch (error) {
      setRunning(false);
      setPlanning({ kind: "refused", refusal: error as Refusal });
    }
  };
  const { named, declaration } = declared(action.name);
  return (
    <Dialog
      title={`${labelOf(action.name)} ${action.subject}`}
      onClose={() => (chosen.value = null)}
      actions={
        <button
          type="button"
          class="primary"
          disabled={isRunning || planning.kind !== "planned"}
          onClick={() => void run()}
        >
          {isRunning ? "Working…" : labelOf(action.name)}
        </button>
      }
    >
      <p class="quiet">{named.words ?? declaration.words}.</p>
      <ActionOptions name={action.name} fields={fields} onChange={setFields} />
      <h3>Preview</h3>
      <div class="outcome" aria-live="polite">
        {planning.kind === "planning" && <p class="quiet">Calculating…</p>}
        {planning.kind === "planned" && planning.plan !== null && <PlanView plan={planning.plan} />}
        {planning.kind === "refused" && (
          <p class="refusal">
            {planning.refusal.message} <span class="quiet">{planning.refusal.next}</span>
          </p>
        )}
      </div>
      <CommandLine line={line} />
    </Dialog>
  );
}
