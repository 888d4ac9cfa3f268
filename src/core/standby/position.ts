import type { Position, Side, Turn } from "../../model/standby/pairing.ts";

const GIVEN_UP = "it has given this switchover up";

/**
 * Which site serves (docs/proofs/standby.md, "One site serves"). The sites share no log, so each changes only its own
 * position. In a switchover, the active site gives up for good before the standby begins.
 *
 * @returns why the turn is refused, as a clause
 */
export function afterTurn({ side, term, attempt }: Position, turn: Turn): Position | string {
  const to = (next: Side, nextTerm = term): Position => ({ side: next, term: nextTerm, attempt });
  const isYielding = side === "yielding" && "attempt" in turn && turn.attempt === attempt;
  switch (turn.kind) {
    case "hear":
      if (turn.term <= term) return to(side);
      // A standby has a term that this site has not reached only if it has handed over.
      if (side === "standby") return to(turn.side === "standby" ? "active" : "standby", turn.term);
      return to("superseded", turn.term);
    case "yield":
      if (isYielding) return to(side);
      if (side === "yielding") return "another switchover is under way";
      if (side !== "active" || turn.term !== term) return "it does not serve";
      // Its roles have written since, and the standby would not know.
      return turn.attempt === attempt + 1 ? { side: "yielding", term, attempt: turn.attempt } : GIVEN_UP;
    case "resume":
      return to(isYielding ? "active" : side);
    case "handOver":
      return isYielding ? to("standby", term + 1) : GIVEN_UP;
    case "promote":
      return side === "standby" && turn.term === term ? to("active", term + 1) : "it is not the standby";
    case "rejoin":
      return side === "superseded" && turn.term === term ? to("standby") : "it is not superseded";
  }
}
