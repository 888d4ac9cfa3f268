import { fixOf } from "../actions/fixes.ts";
import { actions } from "../actions/index.ts";
import type { Kind } from "../actions/kinds.ts";
import { labelOfName } from "../actions/setting-labels.ts";
import { place } from "../app/router.ts";
import { allRoles, nodes } from "../data/live.ts";
import { ActionButton } from "./Actions.tsx";
import { CommandLine } from "./CommandLine.tsx";

function kindOf(name: string): Kind {
  if (nodes.peek().some((one) => one.name === name)) return "node";
  return allRoles.peek().some((one) => one.name === name) ? "role" : "resource";
}

interface Props {
  /** The command that the cluster advises; null = none. */
  readonly command: string | null;
  /** On the button, instead of the name of the action. */
  readonly label?: string;
  readonly variant?: string;
}

/** The advice as a button or a link. Only what must be run on a machine remains a command. */
export function Fix({ command, label, variant = "primary" }: Props) {
  if (command === null) return null;
  const fix = fixOf(command, kindOf);
  if (fix === null) return <CommandLine line={command} />;
  if ("href" in fix)
    return fix.href === place.value.path ? null : (
      <a class="button" href={fix.href}>
        {fix.label}
      </a>
    );
  const { name, subjects = [], values = {} } = fix.choice;
  const action = actions.get(name)!;
  const properties = Object.keys(values).flatMap((key) => (key.endsWith("=") ? key.slice(0, -1) : []));
  const text =
    label ??
    (properties.length > 0
      ? `Change ${properties.map((one) => `“${labelOfName(one)}”`).join(" and ")}`
      : [action.label, ...subjects].join(" "));
  return (
    <ActionButton
      choice={fix.choice}
      text={text}
      variant={variant}
      role={action.kind === "role" ? subjects[0] : undefined}
    />
  );
}
