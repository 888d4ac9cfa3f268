import type { NodeId } from "../../model/identifiers.ts";
import type { AffinityRuleType } from "../../model/states.ts";

/**
 * Whether there is a place for all: roles that need a node, the nodes that each could have, and the rules between them.
 * An exhaustive search, bounded by a count of steps and not by time, so that all nodes decide alike.
 */

/** Roles that go to one node together. */
export interface Piece {
  readonly nodes: readonly NodeId[];
  readonly weight: number;
}

export interface Tie {
  /** Indices of two pieces in the list. */
  readonly between: readonly [number, number];
  readonly type: Exclude<AffinityRuleType, "None">;
}

export interface Puzzle {
  readonly pieces: readonly Piece[];
  readonly ties: readonly Tie[];
  /** By node; absent = no limit. */
  readonly capacityLeft: ReadonlyMap<NodeId, number>;
  domainOf(node: NodeId): string;
}

/** Remaining budget, in checks of one piece against one node. */
export interface Steps {
  left: number;
}

/** @returns the node of each piece; null = there is no place for all, or none was found within the steps */
export function assignAll(puzzle: Puzzle, steps: Steps): readonly NodeId[] | null {
  return new Search(puzzle, steps).run();
}

class Search {
  readonly #puzzle: Puzzle;
  readonly #steps: Steps;
  readonly #tiesOf: readonly (readonly Tie[])[];
  readonly #capacityLeft: Map<NodeId, number>;
  readonly #places: (NodeId | null)[];

  constructor(puzzle: Puzzle, steps: Steps) {
    this.#puzzle = puzzle;
    this.#steps = steps;
    this.#tiesOf = puzzle.pieces.map((_piece, position) =>
      puzzle.ties.filter(({ between }) => between.includes(position)),
    );
    this.#capacityLeft = new Map(puzzle.capacityLeft);
    this.#places = puzzle.pieces.map(() => null);
  }

  run(): readonly NodeId[] | null {
    return this.#place(this.#places.length) ? (this.#places as NodeId[]) : null;
  }

  /** The piece with the fewest nodes left goes first: what cannot work is found out early. */
  #place(left: number): boolean {
    if (left === 0) return true;
    let scarcest: { readonly position: number; readonly nodes: readonly NodeId[] } | null = null;
    for (const [position, place] of this.#places.entries()) {
      if (place !== null) continue;
      const nodes = this.#puzzle.pieces[position]!.nodes.filter((node) => this.#fits(position, node));
      if (scarcest === null || nodes.length < scarcest.nodes.length) scarcest = { position, nodes };
      if (nodes.length === 0) return false;
    }
    const { position, nodes } = scarcest!;
    const { weight } = this.#puzzle.pieces[position]!;
    for (const node of nodes) {
      if (this.#steps.left <= 0) return false;
      const capacityLeft = this.#capacityLeft.get(node);
      this.#places[position] = node;
      if (capacityLeft !== undefined) this.#capacityLeft.set(node, capacityLeft - weight);
      if (this.#place(left - 1)) return true;
      if (capacityLeft !== undefined) this.#capacityLeft.set(node, capacityLeft);
      this.#places[position] = null;
    }
    return false;
  }

  #fits(position: number, node: NodeId): boolean {
    this.#steps.left--;
    if ((this.#capacityLeft.get(node) ?? Infinity) < this.#puzzle.pieces[position]!.weight) return false;
    return this.#tiesOf[position]!.every(({ between: [one, other], type }) => {
      const place = this.#places[one === position ? other : one];
      if (place === null || place === undefined) return true;
      if (type === "SameNode" || type === "DifferentNode") return (place === node) === (type === "SameNode");
      return (this.#puzzle.domainOf(place) === this.#puzzle.domainOf(node)) === (type === "SameFaultDomain");
    });
  }
}
