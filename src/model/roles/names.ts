import { EventCatalogue } from "../events.ts";
import type { ClusterEvent, NamedKind, ObjectChange } from "../events.ts";

/** Events and the audit log name a role as it was called then. The events of its renames connect those names. */

/** A time in which a role had a name. An absent limit is open, and `untilMs` is exclusive. */
export interface NamePeriod {
  readonly name: string;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

/** The creation, rename or deletion of an object of this kind, if the event reports one. */
export function changeOf(event: ClusterEvent, kind: NamedKind): ObjectChange | undefined {
  const change = event.change ?? (event.groupId === undefined ? changeInEventOfEarlierRelease(event) : undefined);
  return change?.kind === kind ? change : undefined;
}

const EARLIER_SENTENCE =
  /^(Role|Resource|User) '([^']+)' was (?:(created|deleted)|changed\. Its name is now '([^']+)')/;

/** Up to functional level 7, only the text reports it. Nodes keep such events for long after an upgrade. */
function changeInEventOfEarlierRelease({ code, text }: ClusterEvent): ObjectChange | undefined {
  const found = code === EventCatalogue.ConfigurationChanged.code && EARLIER_SENTENCE.exec(text);
  if (!found) return undefined;
  const [, noun = "", name = "", what, newName] = found;
  const kind = noun.toLowerCase() as NamedKind;
  return newName === undefined
    ? { kind, what: what as ObjectChange["what"], name }
    : { kind, what: "renamed", name: newName, formerName: name };
}
