import type { ComponentChildren } from "preact";
import { StateIcon } from "./StateMark.tsx";
import type { Look } from "./StateMark.tsx";

/** A sentence that must not be missed. */
export function Notice({ look, children }: { readonly look: Look; readonly children: ComponentChildren }) {
  return (
    <div class={`notice ${look}`}>
      <StateIcon look={look} />
      <div>{children}</div>
    </div>
  );
}
