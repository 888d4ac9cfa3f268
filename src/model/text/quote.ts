/** One word as a shell reads it back. */
export function quoteWord(word: string): string {
  if (/^[A-Za-z0-9_@%+=:,./-]+$/.test(word)) return word;
  return `'${word.replaceAll("'", "'\\''")}'`;
}

/** A value in an offered command. A list is several words, and an absent value is none. */
type Offered = string | number | readonly (string | number)[] | undefined | false;

/**
 * Builds a command that we offer to the user, and quotes its values: muster`role move ${role} --to ${node}`.
 * scripts/check-sentences.ts refuses any other way to put a value into one.
 */
export function muster(parts: TemplateStringsArray, ...values: readonly Offered[]): string {
  let line = `muster ${parts[0]}`;
  for (const [at, value] of values.entries()) {
    const args = value === undefined || value === false ? [] : [value].flat().map((one) => quoteWord(String(one)));
    line = (args.length === 0 ? line.replace(/ $/, "") : line + args.join(" ")) + parts[at + 1];
  }
  return line;
}
