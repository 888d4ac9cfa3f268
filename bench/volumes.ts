import { print } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, readOptions } from "./support/options.ts";
import { measureCephfs } from "./volumes/cephfs.ts";
import { measureNfs } from "./volumes/nfs.ts";

/** `sudo npm run bench -- volumes` [--only nfs] [--trials 3] [--json]. See docs/benchmarks.md. */

const TRIALS = 3;
const ENGINES = { nfs: measureNfs, cephfs: measureCephfs };

needRoot();
cleanUpAfterExit();
const { trials, only, json } = readOptions();
const parts = [];
for (const name of chosen(Object.keys(ENGINES), only))
  parts.push(await ENGINES[name as keyof typeof ENGINES](trials ?? TRIALS));
print(
  "volumes",
  parts.flatMap(({ results }) => results),
  parts.flatMap(({ goals }) => goals),
  json,
);
