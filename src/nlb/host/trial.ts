import type { RuleReport } from "../core/assignment.ts";
import type { Digest } from "../core/consistency.ts";
import type { NlbState } from "../core/convergence-state.ts";
import { isRunning, ownReports } from "../core/convergence-state.ts";
import { step } from "../core/convergence.ts";
import type { Command } from "../core/inputs.ts";
import type { HostLifecycle } from "../core/map.ts";

/** The predicted result of a command on a host, and its state afterwards. Plain data. */
export interface Trial extends HostLifecycle {
  /** A return code of Windows' tools. */
  readonly code: number;
  readonly wasRunning: boolean;
  /** Started, or draining, with a link: it takes part when nothing else speaks against it. */
  readonly isRunning: boolean;
  readonly isDraining: boolean;
  /** The digest of its parameters. */
  readonly wanted: Digest;
  /** The report that the host would send for each rule, in canonical order. */
  readonly reports: readonly RuleReport[];
}

/** Carries a command out on a copy: the answer is the one that the command would get now. */
export function tryCommand(state: NlbState, command: Command, nowMs: number): Trial {
  const copy = structuredClone(state);
  const effects = step(copy, { kind: "command", request: 0, command }, nowMs);
  const answer = effects.find((effect) => effect.do === "answer");
  return {
    ...copy.self,
    code: answer!.code,
    wasRunning: isRunning(state) && state.isLinkUp,
    isRunning: isRunning(copy) && copy.isLinkUp,
    isDraining: copy.mode === "draining",
    wanted: copy.wanted.digest,
    reports: ownReports(copy),
  };
}
