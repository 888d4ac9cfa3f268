import type { LucideIcon } from "lucide-preact";
import type { ComponentChildren } from "preact";
import type { Choice } from "../actions/action.ts";
import { ActionButton } from "./Actions.tsx";

interface Props {
  readonly icon: LucideIcon;
  readonly title: string;
  /** Explains the purpose of this kind of object. */
  readonly children: ComponentChildren;
  /** The first step. */
  readonly next?: Choice | undefined;
}

/** Instead of a list that has nothing in it yet. */
export function Empty({ icon: Icon, title, children, next }: Props) {
  return (
    <div class="empty">
      <Icon aria-hidden="true" />
      <h2>{title}</h2>
      <p>{children}</p>
      {next !== undefined && <ActionButton choice={next} variant="primary" />}
    </div>
  );
}
