import type { HostView } from "../../../nlb/core/views.ts";

const looks: Readonly<Record<HostView["state"], readonly [look: string, letter: string, word: string]>> = {
  converged: ["good", "C", "serving"],
  default: ["good", "D", "serving (default host)"],
  converging: ["busy", "…", "converging"],
  draining: ["warn", "D", "draining"],
  suspended: ["warn", "S", "suspended"],
  stopped: ["off", "–", "stopped"],
  mediaDisconnected: ["bad", "M", "no link"],
  notHeard: ["bad", "N", "not responding"],
};

/** The state of a host as shape, colour and letter, as other states have it. */
export function HostMark({ host: { state } }: { readonly host: Pick<HostView, "state"> }) {
  const [look, letter, word] = looks[state];
  return (
    <span class="state">
      <span class={`mark ${look}`} aria-hidden="true">
        {letter}
      </span>
      {word}
    </span>
  );
}
