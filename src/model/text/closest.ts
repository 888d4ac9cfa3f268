import leven from "leven";

/** Comparing takes the longer the more letters there are, and nothing here has so many. */
const COMPARED_MAX = 100;

/** The word that was probably meant; null = none is near. */
export function closest(word: string, among: readonly string[]): string | null {
  if (word.length > COMPARED_MAX) return null;
  const wanted = word.toLowerCase();
  const [best] = among
    .map((one) => ({ one, distance: leven(wanted, one.toLowerCase()) }))
    .sort((a, b) => a.distance - b.distance);
  return best === undefined || best.distance > Math.max(2, word.length / 3) ? null : best.one;
}
