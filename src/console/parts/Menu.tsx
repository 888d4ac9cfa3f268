import type { ComponentChildren } from "preact";
import { useId, useRef, useState } from "preact/hooks";

interface Props {
  /** For screen readers, if the button shows only an icon. */
  readonly name?: string;
  readonly button: ComponentChildren;
  readonly variant?: string;
  /** Buttons. They are drawn only while it is open, because a list has a menu in each row. */
  readonly items: () => ComponentChildren;
}

const GAP = 4;

/** A button with more buttons behind it. As a popover, no table cuts it off, and Escape closes it. */
export function Menu({ name, button, variant = "", items }: Props) {
  const id = useId();
  const opener = useRef<HTMLButtonElement>(null);
  const [place, setPlace] = useState<Readonly<Record<string, string>> | null>(null);
  const open = (): void => {
    const { top, bottom, right } = opener.current!.getBoundingClientRect();
    const { clientWidth, clientHeight } = document.documentElement;
    const isBelow = clientHeight - bottom >= top;
    setPlace({
      "--right": `${clientWidth - right}px`,
      [isBelow ? "top" : "bottom"]: `${(isBelow ? bottom : clientHeight - top) + GAP}px`,
      maxHeight: `${Math.max(top, clientHeight - bottom) - 3 * GAP}px`,
    });
  };
  return (
    <>
      <button ref={opener} type="button" class={variant} popovertarget={id} aria-label={name}>
        {button}
      </button>
      <div
        id={id}
        popover="auto"
        class="menu"
        role="presentation"
        style={place ?? {}}
        onBeforeToggle={({ newState }) => (newState === "open" ? open() : setPlace(null))}
        onClick={({ currentTarget }) => currentTarget.hidePopover()}
      >
        {place !== null && items()}
      </div>
    </>
  );
}
