import type { ComponentChildren } from "preact";
import { StateIcon } from "./StateMark.tsx";
import type { Variant } from "./StateMark.tsx";

/** A sentence that must not be missed. */
export function Notice({ variant, children }: { readonly variant: Variant; readonly children: ComponentChildren }) {
  return (
    <div class={`notice ${variant}`}>
      <StateIcon variant={variant} />
      <div>{children}</div>
    </div>
  );
}
