import type { CimAssociation, CimClass, CimPath, CimProperty } from "../schema/definition.ts";

/** An association as a class: its objects are pairs, with a reference to each side as keys. */
export type Pair = readonly [CimPath, CimPath];

export function classOf({ name, about, ends }: CimAssociation): CimClass<Pair> {
  return {
    name,
    about,
    properties: ends.map(({ role, className }, side): CimProperty<Pair> => ({
      name: role,
      type: "reference",
      refersTo: className,
      isKey: true,
      about: "One side.",
      read: (pair) => pair[side as 0 | 1],
    })),
  };
}

/** The optional filters of an association request. */
export interface Wanted {
  readonly association: string | null;
  /** The class on the other side. */
  readonly result: string | null;
  /** The role of the object that is asked about, and of the other one. */
  readonly role: string | null;
  readonly resultRole: string | null;
}
