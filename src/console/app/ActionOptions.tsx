import type { Field } from "../../model/commands/field.ts";
import { optionFields } from "../../model/commands/option-words.ts";
import { declared } from "../data/actions.ts";
import { nodes } from "../data/live.ts";

type Values = Readonly<Record<string, unknown>>;

interface Props {
  readonly name: string;
  readonly fields: Values;
  readonly onChange: (fields: Values) => void;
}

/** The options that a command has in a terminal, as a form. */
export function ActionOptions({ name, fields, onChange }: Props) {
  const options = optionFields(declared(name));
  const set = (field: string, value: unknown): void => {
    const { [field]: _before, ...others } = fields;
    onChange(value === undefined ? others : { ...others, [field]: value });
  };
  const isNode = (field: string): boolean => field === "node" || field === "target";
  const choices = options.filter(([field, one]) => isNode(field) || wordsOf(one) !== null);
  const flags = options.filter(([, one]) => one.written === "flag");
  return (
    <>
      {choices.map(([field, one]) => (
        <label key={field} class="option">
          <span>{sentence(one)}</span>
          <select
            value={String(fields[field] ?? "")}
            onChange={({ currentTarget }) => set(field, currentTarget.value === "" ? undefined : currentTarget.value)}
          >
            <option value="">{isNode(field) ? "best available node" : "as configured"}</option>
            {isNode(field)
              ? nodes.value.map((node) => <option key={node.id}>{node.name}</option>)
              : Object.entries(wordsOf(one)!).map(([word, value]) => (
                  <option key={word} value={String(value)}>
                    {word}
                  </option>
                ))}
          </select>
        </label>
      ))}
      {flags.length > 0 && (
        <details>
          <summary>More options</summary>
          {flags.map(([field, one]) => (
            <label key={field} class="flag">
              <input
                type="checkbox"
                checked={fields[field] === true}
                onChange={({ currentTarget }) => set(field, currentTarget.checked ? true : undefined)}
              />
              {sentence(one)}
            </label>
          ))}
        </details>
      )}
    </>
  );
}

function wordsOf({ written }: Field): Readonly<Record<string, unknown>> | null {
  return typeof written === "object" && "words" in written ? written.words : null;
}

/** "the node; without it, the best other one" begins a line here. */
function sentence({ schema }: Field): string {
  const text = String(schema["description"] ?? "").replace(/\.$/, "");
  return text.charAt(0).toUpperCase() + text.slice(1);
}
