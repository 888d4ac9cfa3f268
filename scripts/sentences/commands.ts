import { parseSync, Visitor } from "oxc-parser";
import type { TemplateLiteral } from "oxc-parser";

/** Finds offered commands that get a value without the builder `muster` of src/model/text/quote.ts. */

/** Where a command begins. Labels of keys begin with the program's name too, but not with one of its nouns. */
export function commandStart(nouns: readonly string[]): RegExp {
  return new RegExp(String.raw`(?<![\w./=-])muster (?=(?:${nouns.join("|")})(?![\w-]))`, "g");
}

/** Where the sentence or the shell continues after it. */
export const COMMAND_END =
  /[.,:;?](?= |\\n|$)| ?\\n| \(|\)| &&| \|| >| {2}|\\`|'(?![\w-])| (?:on|or|and|to|as|for|first|if|shows) /;

/** The offsets of the templates that build a command themselves. */
export function handMadeCommands(file: string, source: string, nouns: readonly string[]): number[] {
  const starts = commandStart(nouns);
  const found: number[] = [];
  const tagged = new Set<TemplateLiteral>();
  new Visitor({
    TaggedTemplateExpression: ({ quasi }) => void tagged.add(quasi),
    TemplateLiteral(node) {
      const isOpen = (text: string): boolean => {
        const start = [...text.matchAll(starts)].at(-1);
        // The value follows, so the end of this part is not the end of a sentence.
        return start !== undefined && !COMMAND_END.test(`${text.slice(start.index)}x`);
      };
      if (!tagged.has(node) && node.quasis.slice(0, -1).some(({ value }) => isOpen(value.raw))) found.push(node.start);
    },
  }).visit(parseSync(file, source).program);
  return found;
}
