import { quoteWord } from "./quote.ts";

export { quoteWord };

/** `parseCommandLine(quoteCommandLine(words))` gives the words back, and so does a shell. */
export function quoteCommandLine(words: readonly string[]): string {
  return words.map(quoteWord).join(" ");
}
