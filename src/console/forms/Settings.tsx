import { useLayoutEffect, useState } from "preact/hooks";
import { OF_THE_MOMENT } from "../../model/cluster-document.ts";
import type { Choice, Input } from "../actions/action.ts";
import { actions } from "../actions/index.ts";
import { propertyText } from "../actions/inputs.ts";
import { mayRun } from "../actions/offered.ts";
import { guardUnsaved } from "../app/router.ts";
import { showNotice } from "../data/notices.ts";
import { session } from "../data/session.ts";
import { Card } from "../parts/Card.tsx";
import { CommandLine } from "../parts/CommandLine.tsx";
import { Find, isFound } from "../parts/Find.tsx";
import { Waiting } from "../parts/Waiting.tsx";
import { Fields, FoldedFields } from "./Fields.tsx";
import { Preview, Submit } from "./Preview.tsx";
import { useForm } from "./use-form.ts";

const FIND_FROM = 12;

/** The settings of an object as a page: the form of its `set` command, with the present values. */
export function Settings({ choice }: { readonly choice: Choice }) {
  const [round, setRound] = useState(0);
  return <SettingsForm key={`${JSON.stringify(choice)} ${round}`} choice={choice} reset={() => setRound(round + 1)} />;
}

const COMPATIBILITY = "Kept for compatibility with Windows; they have no effect";

/** Changed settings come first. An edit does not move a field. */
function sectionOf({ property, current, group }: Input): string {
  if (property === undefined) return "General";
  if (!OF_THE_MOMENT.includes(property.name) && current !== propertyText(property.default, property))
    return "Changed from the default";
  return property.stored === true ? COMPATIBILITY : (group ?? "General");
}

function SettingsForm({ choice, reset }: { readonly choice: Choice; readonly reset: () => void }) {
  const form = useForm(choice, ({ text, warnings = [] }) => {
    showNotice([text ?? "The settings were saved.", ...warnings].join(" "), warnings.length > 0);
    reset();
  });
  const { inputs, changed, problem, step } = form;
  const isUnsaved = changed.length > 0 && step.kind !== "running" && step.kind !== "done";
  useLayoutEffect(() => (isUnsaved ? guardUnsaved() : undefined), [isUnsaved]);
  if (inputs === null) return <Waiting of={{ refusal: problem && { message: problem.text, next: "" } }} />;
  const mayChange = mayRun(session.value!, actions.get(choice.name)!);
  const shown = inputs.filter(
    (one) => changed.includes(one) || isFound([one.label, one.hint ?? "", one.current ?? ""]),
  );
  const order = ["Changed from the default", "General"];
  const sections = Map.groupBy(shown, sectionOf);
  const titles = [...new Set([...order, ...sections.keys()])].filter(
    (one) => sections.has(one) && one !== COMPATIBILITY,
  );
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    form.submit();
  };
  return (
    <form class="settings" noValidate onSubmit={submit}>
      {inputs.length >= FIND_FROM && <Find label="Find a setting" shown={shown.length} all={inputs.length} />}
      {!mayChange && <p class="quiet">Changing settings needs full access.</p>}
      <fieldset disabled={!mayChange || step.kind === "running"}>
        {titles.map((title) => (
          <Card key={title} title={title}>
            <Fields form={form} inputs={sections.get(title)!} />
          </Card>
        ))}
        {sections.has(COMPATIBILITY) && (
          <FoldedFields form={form} inputs={sections.get(COMPATIBILITY)!} title={COMPATIBILITY} />
        )}
      </fieldset>
      {changed.length > 0 && (
        <section class="save-bar" aria-label="Unsaved changes">
          <div>
            <Preview form={form} />
            <CommandLine line={form.line} />
          </div>
          <div class="buttons">
            <button type="button" onClick={reset}>
              Discard
            </button>
            <Submit form={form} label="Save" />
          </div>
        </section>
      )}
    </form>
  );
}
