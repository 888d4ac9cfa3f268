import { commonProperties } from "../../src/model/properties.ts";
import { isFlag, writeValue } from "../../src/model/properties/text.ts";
import { builtInResourceTypes } from "../../src/model/resource-types.ts";

/** Pages teach `Priority=high`, not `Priority=3000`. */

const worded = new Map(
  [...Object.values(commonProperties), ...builtInResourceTypes.map(({ privateProperties }) => privateProperties)]
    .flat()
    .filter((one) => one.words !== undefined || isFlag(one))
    .map((one) => [one.name, one]),
);

/** @returns a sentence for each NAME=NUMBER in the text whose number has a word */
export function numbersWithNames(text: string): string[] {
  return [...text.matchAll(/\b([A-Z]\w+)=(\d+)\b/g)].flatMap(([pair, name = "", number]) => {
    const word = worded.has(name) ? writeValue(Number(number), worded.get(name)) : number;
    return word === number ? [] : [`write ${name}=${word}, not ${pair}`];
  });
}
