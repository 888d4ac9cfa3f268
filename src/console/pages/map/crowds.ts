/** More equal squares on one node show no more than their number, and hide the few that differ. */
const ALIKE_MAX = 32;

interface Variant {
  readonly state: string;
  readonly isMoved: boolean;
}

/** Whether two roles would have the same square. */
export function isAlike(one: Variant, other: Variant): boolean {
  return one.state === other.state && one.isMoved === other.isMoved;
}

/** The roles of a node that are counted instead of drawn. */
export function crowdsOf(roles: readonly Variant[]): readonly (Variant & { readonly size: number })[] {
  const kinds: (Variant & { size: number })[] = [];
  for (const role of roles) {
    const kind = kinds.find((one) => isAlike(one, role));
    if (kind === undefined) kinds.push({ state: role.state, isMoved: role.isMoved, size: 1 });
    else kind.size += 1;
  }
  return kinds.filter(({ size }) => size > ALIKE_MAX);
}
