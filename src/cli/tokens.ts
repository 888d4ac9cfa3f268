import type { TokenOutcome } from "../model/procedures/tokens.ts";
import { data, json, printNote } from "./output.ts";
import type { Adaptation } from "./procedures.ts";

/** Prints only the token to the standard output, so that a script can capture it. @param advice how to use it */
export function printingToken(advice: (expiresAtWallMs: number) => string): Adaptation<TokenOutcome> {
  return {
    print({ token, expiresAtWallMs }, options) {
      if (options.json === true) json({ token, expiresAtWallMs });
      if (options.dryRun === true) return;
      if (options.json !== true) data(token);
      printNote(advice(expiresAtWallMs));
    },
  };
}
