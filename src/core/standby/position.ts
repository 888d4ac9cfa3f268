import type { Position, Turn } from "../../model/standby/pairing.ts";

/**
 * Which site serves (docs/proofs/standby.md, "One site serves"). The sites share no log, so each changes only its own
 * position. In a switchover, the active site gives up for good before the standby begins.
 *
 * @returns why the turn is refused, as a clause
 */
export function afterTurn(own: Position, turn: Turn): Position | string {
  const { side, term, attempt } = own;
  switch (turn.kind) {
    case "hear":
      if (turn.term <= term) return own;
      // A standby has a term that this site has not reached only if it has handed over.
      if (side === "standby") return { side: turn.side === "standby" ? "active" : "standby", term: turn.term };
      return { side: "superseded", term: turn.term };
    case "yield":
      if (turn.term !== term || (side !== "active" && side !== "yielding")) return "it does not serve";
      if (side === "yielding" && attempt !== turn.attempt) return "another switchover is under way";
      return { side: "yielding", term, attempt: turn.attempt };
    case "resume":
      return side === "yielding" && attempt === turn.attempt ? { side: "active", term } : own;
    case "handOver":
      if (side !== "yielding" || attempt !== turn.attempt) return "it has given this switchover up";
      return { side: "standby", term: term + 1 };
    case "promote":
      return side === "standby" && turn.term === term ? { side: "active", term: term + 1 } : "it is not the standby";
    case "rejoin":
      return side === "superseded" && turn.term === term ? { side: "standby", term } : "it is not superseded";
  }
}
