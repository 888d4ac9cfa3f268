import { Fix } from "./Fix.tsx";
import { Notice } from "./Notice.tsx";
import { markOf } from "./StateMark.tsx";

interface Props {
  readonly state: string;
  /** Why it is in that state. */
  readonly text: string;
  /** The suggested command. */
  readonly command?: string | null;
}

/** The first line of an object's overview. */
export function Summary({ state, text, command = null }: Props) {
  return (
    <Notice variant={markOf(state).variant}>
      <span>{text}</span>
      <Fix command={command} />
    </Notice>
  );
}
