import type { ComponentChildren } from "preact";
import { useEffect, useId, useLayoutEffect, useRef } from "preact/hooks";

interface Props {
  readonly title: string;
  readonly children: ComponentChildren;
  /** Stays in view while the rest scrolls. */
  readonly summary?: ComponentChildren;
  /** Buttons beside the one that closes it. */
  readonly actions?: ComponentChildren;
  readonly closeLabel: string;
  /** When this becomes true, the first field gets the focus, or else the button that closes it. */
  readonly isLoaded?: boolean;
  readonly onClose: () => void;
  readonly onSubmit?: () => void;
}

/** The browser's own dialog: it keeps the focus inside, and Escape closes it. */
export function Dialog({ title, children, summary, actions, closeLabel, isLoaded, onClose, onSubmit }: Props) {
  const dialog = useModal();
  const heading = useId();
  useEffect(
    () => dialog.current?.querySelector<HTMLElement>(".inside :is(input, select), .buttons button")?.focus(),
    [isLoaded],
  );
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    onSubmit?.();
  };
  return (
    <dialog ref={dialog} aria-labelledby={heading} onClose={onClose}>
      <form noValidate onSubmit={submit}>
        <h2 id={heading}>{title}</h2>
        <div class="inside">{children}</div>
        {summary !== undefined && <div class="summary">{summary}</div>}
        <div class="buttons">
          <button type="button" onClick={() => dialog.current?.close()}>
            {closeLabel}
          </button>
          {actions}
        </div>
      </form>
    </dialog>
  );
}

/** Opens a dialog element, and returns the focus to where it was when the element is removed. */
export function useModal() {
  const dialog = useRef<HTMLDialogElement>(null);
  // Before the next key arrives, which would otherwise be lost.
  useLayoutEffect(() => {
    const before = document.activeElement;
    dialog.current?.showModal();
    return () =>
      void setTimeout(() => before instanceof HTMLElement && !document.querySelector("dialog") && before.focus());
  }, []);
  return dialog;
}
