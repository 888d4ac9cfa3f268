import type { ComponentChildren } from "preact";
import { shownState } from "../../model/status/conditions.ts";
import { kinds, pathOf } from "../actions/kinds.ts";
import type { Kind } from "../actions/kinds.ts";
import { hrefOf } from "../app/router.ts";
import { Settings } from "../forms/Settings.tsx";
import { Actions } from "./Actions.tsx";
import type { Subject } from "./Actions.tsx";
import { ChangesOf } from "./Changes.tsx";
import { EventTable } from "./Events.tsx";
import type { EventScope } from "./Events.tsx";
import { StateMark } from "./StateMark.tsx";
import { Tabs } from "./Tabs.tsx";

interface Props {
  readonly kind: Kind;
  readonly subject: Subject;
  /** From the address; undefined = the overview. */
  readonly tab: string | undefined;
  /** Beside its state: where it is, and since when. */
  readonly where?: ComponentChildren;
  /** The overview. */
  readonly children: ComponentChildren;
  /** Further tabs, by their titles. */
  readonly more?: Readonly<Record<string, ComponentChildren>>;
  /** Default: the form of its `set` command. */
  readonly settings?: ComponentChildren;
  /** Default: its entries in the audit log. */
  readonly logs?: ComponentChildren;
  /** Default: those that mention it. */
  readonly events?: EventScope;
}

/** The page of one object. Each has its state, its actions, and the tabs Overview, Settings, Logs and Events. */
export function ObjectPage({ kind, subject, tab = "", where, children, more, settings, logs, events }: Props) {
  const { name, state, conditions = [], values } = subject;
  const contents = {
    Overview: children,
    ...more,
    Settings: settings ?? <Settings choice={{ name: `${kind} set`, subjects: [name], values }} />,
    Logs: logs ?? <ChangesOf noun={kind} name={name} />,
    Events: <EventTable scope={events ?? { mentions: name }} />,
  };
  const tabs = Object.entries(contents).map(([title, content]) => {
    const part = title === "Overview" ? "" : title.toLowerCase().replaceAll(" ", "-");
    return { title, content, href: hrefOf(pathOf(kind, name, part), values), isCurrent: part === tab };
  });
  const current = tabs.find(({ isCurrent }) => isCurrent) ?? tabs[0]!;
  return (
    <>
      <div class="headline">
        <div>
          <a class="kind" href={kinds[kind].list}>
            {kinds[kind].title}s
          </a>
          <h1>{name}</h1>
        </div>
        {state !== undefined && <StateMark state={shownState({ state, conditions })} />}
        <span class="quiet where">{where}</span>
        <Actions kind={kind} subjects={[subject]} />
      </div>
      <Tabs name={kinds[kind].title} tabs={tabs} />
      <div key={current.title} class="stack">
        {current.content}
      </div>
    </>
  );
}

interface MissingProps {
  readonly kind: Kind;
  readonly name: string;
  /** The answer that does not have it. */
  readonly of: { readonly value: unknown; readonly refusal: { readonly message: string } | null };
}

/** Instead of the page, while it is loaded or when there is no such object. */
export function Missing({ kind, name, of: { value, refusal } }: MissingProps) {
  const { title, list } = kinds[kind];
  return (
    <>
      <h1>{name}</h1>
      {value === null && refusal === null ? (
        <p class="quiet">Loading…</p>
      ) : (
        <p role="alert">
          {refusal?.message ?? `There is no such ${title.toLowerCase()}.`}{" "}
          <a href={list}>Show all {title.toLowerCase()}s</a>
        </p>
      )}
    </>
  );
}
