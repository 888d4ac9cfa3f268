import { cliName } from "../../model/commands/nouns.ts";
import type { SessionView } from "../../model/logins/session.ts";
import { shownState } from "../../model/status/conditions.ts";
import { isSettings, settingsTabOf } from "../actions/action.ts";
import type { Choice, Values } from "../actions/action.ts";
import { hasPage, kinds, pathOf } from "../actions/kinds.ts";
import type { Kind } from "../actions/kinds.ts";
import { actionsOf, actionsOn, labelOn } from "../actions/offered.ts";
import type { Condition } from "../actions/offered.ts";
import { ask } from "../data/api.ts";
import { sections } from "../pages/index.ts";
import type { Subject } from "../parts/Actions.tsx";
import { hrefOf } from "./router.ts";

/** Search entries: pages, objects, and the actions on them. */

export interface Thing extends Condition {
  readonly kind: Kind;
  readonly name: string;
  readonly values?: Values;
}

export interface Entry {
  readonly title: string;
  /** The kind of result: "Role", "Page". */
  readonly note: string;
  readonly state?: string | undefined;
  readonly target: { readonly href: string } | { readonly choice: Choice };
}

const ENTRIES_MAX = 30;
const LISTED = ["vm", "disk", "volume", "network", "user", "alert", "rule", "order", "site", "resource"] as const;

/** All objects except roles and nodes, which the page has already. A list that the user may not read is left out. */
export async function otherThings(): Promise<Thing[]> {
  const lists = LISTED.map(async (kind): Promise<Thing[]> => {
    const all: readonly (Subject & { group?: string })[] = await ask(`${kind} list`);
    return all.map(({ name, state, conditions, group }) => {
      return { kind, name, state, conditions, role: kind === "vm" ? name : group };
    });
  });
  const shares = ask("share list").then((servers) =>
    servers
      .flatMap((server) => server.shares)
      .map(({ name, state, role }): Thing => ({ kind: "share", name, state, values: { role } })),
  );
  return (await Promise.all([...lists, shares].map((list) => list.catch(() => [])))).flat();
}

function* entriesOf(who: SessionView, things: readonly Thing[], terms: readonly string[]): Generator<Entry> {
  const matches = (...texts: readonly string[]): boolean => {
    const text = texts.join(" ").toLowerCase();
    return terms.every((word) => text.includes(word));
  };
  const hrefTo = ({ kind, name, values }: Thing, tab = ""): string => hrefOf(pathOf(kind, name, tab), values);
  if (terms.length > 0)
    for (const thing of things) {
      const { name, kind, conditions = [] } = thing;
      const state = thing.state && shownState({ state: thing.state, conditions });
      if (matches(name)) yield { title: name, note: kinds[kind].title, state, target: { href: hrefTo(thing) } };
    }
  for (const { title: section, pages, isForFull } of sections)
    for (const { title, path } of isForFull === true && who.access !== "Full" ? [] : pages)
      if (matches(section, title)) yield { title, note: "Page", target: { href: path } };
  if (terms.length === 0) return;
  for (const { name, label } of actionsOf(who, Object.keys(kinds) as Kind[]))
    if (matches(label, cliName(name)))
      yield { title: label, note: `muster ${cliName(name)}`, target: { choice: { name } } };
  // With thousands of roles, the actions are listed only for those whose kind has one that could match.
  const verbs = Map.groupBy(things, ({ kind }) => kind);
  for (const [kind, own] of verbs) {
    const all = actionsOn(who, kind, [{}]).map((one) => `${labelOn(kind, one)} ${one.name}`);
    for (const thing of own.filter(({ name }) => matches(name, ...all)))
      for (const action of actionsOn(who, kind, [thing])) {
        const label = labelOn(kind, action);
        if (!matches(label, action.name, thing.name)) continue;
        const isTab = hasPage(kind) && isSettings(action.name);
        const choice = { name: action.name, subjects: [thing.name], values: thing.values, label };
        const target = isTab ? { href: hrefTo(thing, settingsTabOf(action.name)) } : { choice };
        yield { title: `${label} ${thing.name}`, note: `muster ${cliName(action.name)}`, target };
      }
  }
}

/** The first entries that contain every word. */
export function search(who: SessionView, things: readonly Thing[], text: string): Entry[] {
  const terms = text
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== "");
  const found: Entry[] = [];
  for (const entry of entriesOf(who, things, terms)) if (found.push(entry) === ENTRIES_MAX) break;
  const isExact = ({ title }: Entry): number => Number(title.toLowerCase() === terms.join(" "));
  return found.sort((left, right) => isExact(right) - isExact(left));
}
