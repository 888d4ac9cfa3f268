import { useState } from "preact/hooks";
import { keyOf } from "../actions/action.ts";
import type { Input } from "../actions/action.ts";
import { Field } from "./Field.tsx";
import type { Form } from "./use-form.ts";

interface Props {
  readonly form: Form;
  readonly inputs: readonly Input[];
}

export function Fields({ form, inputs }: Props) {
  return (
    <>
      {inputs.map((input) => (
        <Field key={keyOf(input)} form={form} input={input} />
      ))}
    </>
  );
}

/** Fields that are rarely needed. They open by themselves when an error names one of them. */
export function FoldedFields({ form, inputs, title }: Props & { readonly title: string }) {
  const [isOpen, setOpen] = useState(false);
  const isShown = isOpen || inputs.some((input) => input === form.problem?.input || input === form.problem?.advised);
  return (
    <details class="folded" open={isShown} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{title}</summary>
      {isShown && <Fields form={form} inputs={inputs} />}
    </details>
  );
}
