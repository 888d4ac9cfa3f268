/** A how-to page is a recipe of about 700 words (docs/style.md). */

const HOW_TO_LENGTH_MAX = 750;

/** Counts as `wc -w` does, with commands and tables. @returns null if the page may have this length */
export function whyTooLong(page: string, text: string): string | null {
  const count = text.match(/\S+/g)?.length ?? 0;
  if (!page.startsWith("docs/how-to/") || count <= HOW_TO_LENGTH_MAX) return null;
  return `it has ${count} words, and the limit is ${HOW_TO_LENGTH_MAX}. Shorten it, or move details to docs/reference`;
}
