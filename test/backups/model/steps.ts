import * as fc from "../../support/fast-check.ts";

/** How often each step is drawn. sequence.ts has a method for each. */
export const WEIGHTS = {
  create: 3,
  write: 2,
  rename: 3,
  delete: 2,
  addDisk: 3,
  handOver: 3,
  moveDisk: 2,
  backUp: 7,
  wait: 1,
  damage: 1,
  verify: 2,
  restore: 5,
  restoreById: 3,
  restoreDeleted: 3,
  undo: 4,
  discard: 1,
  rehearse: 1,
} as const;

export interface Step {
  readonly kind: keyof typeof WEIGHTS;
  /** Which of the two clusters takes it. */
  readonly site: number;
  /** They choose among the roles, names and backups that exist then. */
  readonly first: number;
  readonly second: number;
}

const kinds = Object.entries(WEIGHTS).flatMap(([kind, weight]) =>
  Array.from({ length: weight }, () => kind as Step["kind"]),
);
const step = fc.record({
  kind: fc.constantFrom(...kinds),
  site: fc.constantFrom(0, 0, 0, 1),
  first: fc.nat(11),
  second: fc.nat(11),
});

export const sequences = fc.noBias(fc.array<Step>(step, { maxLength: 40, size: "max" }));
