import { actionsOn, chosen, labelOf } from "../data/actions.ts";
import type { Noun, Subject } from "../data/actions.ts";

interface Props {
  readonly noun: Noun;
  readonly name: string;
  /** Who may operate some roles only is offered what is about these. */
  readonly within: string | null;
  readonly of: Subject;
  /** So many buttons; the others are behind one. */
  readonly most?: number;
}

const MOST = 4;

/** Buttons for what can be done with a role, a node or a resource now. */
export function Actions({ noun, name, within, of, most = MOST }: Props) {
  const { often, rarely } = actionsOn(noun, of, within);
  const more = [...often.slice(most), ...rarely];
  if (often.length + more.length === 0) return null;
  const button = (action: string) => (
    <button key={action} type="button" onClick={() => (chosen.value = { name: action, subject: name })}>
      {labelOf(action)}
    </button>
  );
  return (
    <div class="actions">
      {often.slice(0, most).map(button)}
      {more.length > 0 && (
        <details class="more">
          <summary aria-label={`More actions for ${name}`}>More</summary>
          <div>{more.map(button)}</div>
        </details>
      )}
    </div>
  );
}
