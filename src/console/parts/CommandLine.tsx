import { Check, Copy } from "lucide-preact";
import { useState } from "preact/hooks";

const COPIED_MS = 1_500;

/** A line to paste into a terminal. */
export function CommandLine({ line }: { readonly line: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(line);
    setCopied(true);
    setTimeout(() => setCopied(false), COPIED_MS);
  };
  const Icon = isCopied ? Check : Copy;
  return (
    <span class="command">
      <code>{line}</code>
      <button
        type="button"
        class="plain icon-only"
        aria-label={isCopied ? "Copied" : "Copy"}
        onClick={() => void copy()}
      >
        <Icon aria-hidden="true" />
      </button>
    </span>
  );
}
