import { ChevronDown, Ellipsis } from "lucide-preact";
import { isSettings } from "../actions/action.ts";
import type { Action, Choice, Values } from "../actions/action.ts";
import { actions } from "../actions/index.ts";
import { hasPage } from "../actions/kinds.ts";
import type { Kind } from "../actions/kinds.ts";
import { actionsOf, actionsOn, labelOn, mayRun } from "../actions/offered.ts";
import type { Condition } from "../actions/offered.ts";
import { choose } from "../data/choice.ts";
import { session } from "../data/session.ts";
import { Menu } from "./Menu.tsx";

/** The buttons for actions. Which there are follows from the kind of the object, its state and the user's access. */

/** An object that something can be done to. */
export interface Subject extends Condition {
  readonly name: string;
  /** Further values that identify the object, such as its file server. */
  readonly values?: Values;
}

const BUTTONS_MAX = 4;

interface ButtonProps {
  readonly choice: Choice;
  readonly variant?: string;
  /** On the button, instead of the label of the action. */
  readonly text?: string;
  /** The role that it concerns. */
  readonly role?: string | undefined;
}

/** Nothing, if the user may not do it. */
export function ActionButton({ choice, variant = "", text, role }: ButtonProps) {
  const action = actions.get(choice.name)!;
  if (!mayRun(session.value!, action, role)) return null;
  // Nothing leads the eye to a button that destroys something.
  const shown = variant === "primary" && action.isDestructive === true ? "" : variant;
  return (
    <button type="button" class={shown} onClick={() => choose(choice)}>
      {text ?? choice.label ?? action.label}
    </button>
  );
}

interface GroupProps {
  readonly all: readonly Action[];
  readonly choiceOf: (action: Action) => Choice;
  /** The label of the menu, for screen readers. */
  readonly name: string;
  /** So many get a button. */
  readonly most?: number;
  readonly isCompact?: boolean;
  readonly hasPrimary?: boolean;
}

function Group({ all, choiceOf, name, most = BUTTONS_MAX, isCompact = false, hasPrimary = false }: GroupProps) {
  if (all.length === 0) return null;
  const isFew = all.length <= 2 && !isCompact;
  const first = all
    .filter(({ isFrequent, isDestructive }) => isFrequent === true || (isFew && (!isDestructive || all.length === 1)))
    .slice(0, most);
  const rest = all.filter((one) => !first.includes(one));
  const items = () =>
    rest
      .toSorted((left, right) => Number(left.isDestructive === true) - Number(right.isDestructive === true))
      .map((one) => (
        <ActionButton key={one.name} choice={choiceOf(one)} variant={one.isDestructive ? "destructive" : ""} />
      ));
  const more = isCompact ? (
    <Ellipsis aria-hidden="true" />
  ) : (
    <>
      {first.length === 0 ? "Actions" : "More"} <ChevronDown aria-hidden="true" />
    </>
  );
  const variantOf = (one: Action): string =>
    isCompact ? "small" : hasPrimary && one === first[0] && one.isFrequent === true ? "primary" : "";
  return (
    <div class="actions">
      {first.map((one) => (
        <ActionButton key={one.name} choice={choiceOf(one)} variant={variantOf(one)} />
      ))}
      {rest.length > 0 && <Menu name={name} button={more} variant={isCompact ? "plain icon-only" : ""} items={items} />}
    </div>
  );
}

interface Props {
  readonly kind: Kind;
  readonly subjects: readonly Subject[];
  /** For a row of a table: so many small buttons, and a menu. */
  readonly inRow?: number;
}

/** The actions for one object or a selection. */
export function Actions({ kind, subjects, inRow }: Props) {
  // Where there is a page, its settings are a tab of it.
  const all = actionsOn(session.value!, kind, subjects).filter(({ name }) => !hasPage(kind) || !isSettings(name));
  const names = subjects.map(({ name }) => name);
  return (
    <Group
      all={all}
      choiceOf={(one) => ({ name: one.name, subjects: names, values: subjects[0]?.values, label: labelOn(kind, one) })}
      name={`More actions for ${names.length === 1 ? names[0] : "the selection"}`}
      most={inRow}
      isCompact={inRow !== undefined}
    />
  );
}

/** The actions of a page that lists these kinds. They stand beside its title. */
export function Toolbar({ kinds, of }: { readonly kinds: readonly Kind[]; readonly of?: Condition }) {
  const isShownAsForm = (name: string): boolean => name === "cluster set" || name === "update set";
  const all = actionsOf(session.value!, kinds, of).filter(({ name }) => !isShownAsForm(name));
  return (
    <div class="toolbar">
      <Group all={all} choiceOf={({ name }) => ({ name })} name="More actions" hasPrimary />
    </div>
  );
}
