import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { translateFile } from "../src/cli/cluster-file/importing.ts";
import { MusterError } from "../src/model/errors.ts";
import { readXml } from "../src/platform/xml/reader.ts";
import { accountFor, planningMistakes } from "../test/unit/import/account.ts";

/**
 * Imports every *.xml (a CIB) and *.conf (keepalived) in some directories, and prints what share is translated.
 *
 * npm run bench -- import DIRECTORY…
 *
 * It fails if an import crashes, loses a resource or a constraint, or gives a file that the planner refuses.
 */

const totals = new Map<string, Map<string, number>>();
const count = (kind: string, outcome: string): void => {
  const row = totals.getOrInsertComputed(kind, () => new Map());
  row.set(outcome, (row.get(outcome) ?? 0) + 1);
};
const fail = (file: string, problem: string): void => {
  console.log(`${basename(file)}: ${problem}`);
  process.exitCode = 1;
};

function measure(file: string): string {
  const isCib = file.endsWith(".xml");
  const { imported, text } = translateFile(isCib ? { pacemaker: file } : { keepalived: file });
  const source = readFileSync(file, "utf8");
  const cib = isCib ? readXml(source) : undefined;
  for (const { kind, id, outcome } of accountFor(cib ?? source, text)) {
    count(kind, outcome);
    if (outcome === "lost") fail(file, `${id} is neither translated nor named`);
  }
  const mistakes = planningMistakes(text, cib);
  for (const mistake of mistakes.slice(0, 2)) fail(file, mistake);
  return mistakes.length > 0 ? "not planned" : imported.remarks.length === 0 ? "exit 0" : "exit 1";
}

for (const directory of process.argv.slice(2))
  for (const name of globSync("*.{xml,conf}", { cwd: directory }).sort()) {
    const kind = name.endsWith(".xml") ? "CIBs" : "files of keepalived";
    try {
      count(kind, measure(join(directory, name)));
    } catch (error) {
      const isRefused = error instanceof MusterError;
      count(kind, isRefused ? "refused" : "crashed");
      if (isRefused) console.log(error.message);
      else fail(name, (error as Error).stack!);
    }
  }
if (totals.size === 0) fail("import", "give directories with *.xml or *.conf files");
for (const [kind, row] of totals) {
  const sum = row.values().reduce((one, other) => one + other);
  const shares = [...row].map(([outcome, number]) => `${number} ${outcome} (${((100 * number) / sum).toFixed(1)} %)`);
  console.log(`${sum} ${kind}: ${shares.join(", ")}`);
}
