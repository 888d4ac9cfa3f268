import { useState } from "preact/hooks";
import { createRole } from "../../../client/new-role.ts";
import type { Plan } from "../../../model/explanations.ts";
import { serviceTemplateOf, serviceTemplates } from "../../../model/service-templates.ts";
import { go } from "../../app/router.ts";
import { call, command, Refusal } from "../../data/api.ts";
import { say } from "../../data/notices.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Choice, Field } from "../../parts/Field.tsx";
import { PlanView } from "../../parts/PlanView.tsx";
import { commandsOf, lineOf, roleOf } from "./new-role.ts";
import type { Wish } from "./new-role.ts";

const EMPTY: Wish = { name: "", kind: "service", unit: "", program: "", address: "", port: "" };
const units = serviceTemplates.map((one) => one.units[0]!);

/** A role with what it runs and its address: first what would come of it, then the role. */
export function View() {
  const [wish, setWish] = useState(EMPTY);
  const [plan, setPlan] = useState<Plan | null>(null);
  const [problem, setProblem] = useState("");
  const set = (changes: Partial<Wish>): void => {
    setWish({ ...wish, ...changes });
    setPlan(null);
  };
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    setProblem("");
    try {
      const role = roleOf(wish);
      if (plan === null) {
        const steps = commandsOf(role).map((one) => ({ what: "command", command: one }));
        setPlan(await call<Plan>("POST", "/what-if", { body: { steps } }));
        return;
      }
      await createRole({ command }, role);
      await command({ verb: "group.online", group: role.name });
      say(`Created role '${role.name}'. Starting it now.`);
      go(`/roles/${encodeURIComponent(role.name)}`);
    } catch (error) {
      setProblem(error instanceof Refusal ? `${error.message} ${error.next}` : (error as Error).message);
    }
  };
  return (
    <form class="wizard" onSubmit={(event) => void submit(event)}>
      <Fields wish={wish} set={set} />
      <Advice wish={wish} />
      <CommandLine line={lineOf(wish)} />
      {plan !== null && (
        <section aria-live="polite">
          <h2>Preview</h2>
          <PlanView plan={plan} />
        </section>
      )}
      {problem !== "" && (
        <p class="refusal" role="alert">
          {problem}
        </p>
      )}
      <button type="submit" class="primary">
        {plan === null ? "Preview" : "Create role"}
      </button>
    </form>
  );
}

interface FieldsProps {
  readonly wish: Wish;
  readonly set: (changes: Partial<Wish>) => void;
}

function Fields({ wish, set }: FieldsProps) {
  return (
    <>
      <Field label="Name" value={wish.name} onChange={(name) => set({ name })} isRequired />
      <Choice
        label="Type"
        value={wish.kind}
        onChange={(kind) => set({ kind: kind as Wish["kind"] })}
        of={{ service: "systemd service", program: "Your own program" }}
      />
      {wish.kind === "service" ? (
        <Field
          label="Service"
          value={wish.unit}
          onChange={(unit) => set({ unit })}
          likely={units}
          hint="It must be installed on every node."
          isRequired
        />
      ) : (
        <Field
          label="Command line"
          value={wish.program}
          onChange={(program) => set({ program })}
          hint="Use the full path. The program must stay in the foreground."
          isRequired
        />
      )}
      <Field
        label="IP address"
        value={wish.address}
        onChange={(address) => set({ address })}
        hint="Optional. Clients connect to it, and it moves with the role."
      />
      <Field
        label="Port"
        value={wish.port}
        onChange={(port) => set({ port })}
        pattern="[0-9]{1,5}"
        hint="Optional. Used for health checks; without it, only the process is monitored."
      />
    </>
  );
}

/** What is known of the service, and only an administrator can decide. */
function Advice({ wish: { kind, unit, name } }: { readonly wish: Wish }) {
  const known = kind === "service" ? serviceTemplateOf(unit) : null;
  return (
    <>
      {known?.advice.map((text) => (
        <p key={text} class="quiet">
          {text.replace("ROLE", name)}
        </p>
      ))}
    </>
  );
}
