const byName = new Intl.Collator("en", { numeric: true, sensitivity: "base" });

/** A list in the order of names, after some changes. Names rarely change, and sorting thousands of them is slow. */
export function merged<One extends { readonly id: string; readonly name: string }>(
  known: readonly One[],
  changed: readonly One[],
  gone: readonly string[],
): readonly One[] {
  if (changed.length === 0 && gone.length === 0) return known;
  const news = new Map(changed.map((one) => [one.id, one]));
  const left = new Set(gone);
  let isRenamed = false;
  const all = (left.size === 0 ? known : known.filter(({ id }) => !left.has(id))).map((one) => {
    const now = news.get(one.id);
    if (now === undefined) return one;
    news.delete(one.id);
    isRenamed ||= now.name !== one.name;
    return now;
  });
  if (news.size === 0 && !isRenamed) return all;
  return [...all, ...news.values()].sort((one, other) => byName.compare(one.name, other.name));
}
