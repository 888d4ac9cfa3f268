import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createProgram } from "../src/cli/program.ts";
import { handMadeCommands } from "./sentences/commands.ts";
import { phrasesOf } from "./sentences/parsing.ts";

/**
 * Muster's sentences are for people: no code recognizes one by its words, and one builder puts the values into the
 * commands that they offer. Run by `npm run lint`.
 */

const root = dirname(import.meta.dirname);

/** These read the output of other programs, which may have the same words. */
const READS_PROGRAMS = /^src\/(drivers|platform|resources|monitor|lab|nlb\/filter|service\/validation)\//;
/** Each has no field to read instead. */
const READS_SENTENCES: Readonly<Record<string, string>> = {
  "src/cli/run.ts": "Commander's messages",
  "src/client/settle.ts": "shortens an event whose reason the outcome has already",
  "src/console/actions/inputs.ts": "turns the help of an option into the hint of a form",
  "src/core/import/pacemaker/command-forms.ts": "the commands of pcs and crm, which the help also lists",
  "src/core/state/activities.ts": "the titles that level 7 has stored",
  "src/host/launcher/start-output.ts": "the log of a service that has exited",
  "src/model/roles/names.ts": "the events that earlier releases have stored",
  "src/model/procedures/request.ts": "how a node of an earlier release refuses an unknown request",
};

/** Their command lines of other programs are not offered, or have nothing to quote. */
const BUILDS_COMMANDS: Readonly<Record<string, string>> = {
  "src/api/support/sources.ts": "a line that it splits and runs",
  "src/drivers/qemu/freeze.ts": "a script that it runs",
  "src/drivers/qemu/tap-rules.ts": "rules of nftables",
  "src/drivers/storage/ceph/programs.ts": "rights that are quoted for Ceph, with names that have only plain characters",
  "src/model/containers/former.ts": "the form of a command line",
  "src/model/metapackages.ts": "names of packages, which are constants",
  "src/model/roles/database-templates.ts": "a command line that is stored",
  "src/platform/control-group.ts": "a script that it runs",
  "src/drivers/storage/volumes/nfs/server.ts": "scripts that it runs",
};

const nouns = createProgram().commands.map((command) => command.name());
const files = globSync("src/**/*.{ts,tsx}", { cwd: root })
  .sort()
  .map((file) => {
    const source = readFileSync(join(root, file), "utf8");
    return { file, source, ...phrasesOf(file, source) };
  });
const everythingWritten = files.flatMap(({ written }) => written).join("\n");
const problems = new Set<string>();
for (const { file, source, sought } of files) {
  const report = (at: number, problem: string) =>
    problems.add(`${file}:${source.slice(0, at).split("\n").length}: ${problem}`);
  for (const at of handMadeCommands(
    file,
    source,
    nouns,
    file.startsWith("src/lab/") || file in BUILDS_COMMANDS ? [] : undefined,
  ))
    report(at, "build the command with muster`…` or sh`…` of src/model/text/quote.ts, which quote its values");
  if (READS_PROGRAMS.test(file) || file in READS_SENTENCES) continue;
  for (const { text, at } of sought)
    if (everythingWritten.includes(text)) report(at, `"${text}" is part of a sentence of ours. Read a field instead`);
}
for (const problem of problems) process.stderr.write(`${problem}\n`);
process.stdout.write(problems.size === 0 ? "sentences: none is parsed\n" : `sentences: ${problems.size} problems\n`);
process.exitCode = problems.size === 0 ? 0 : 1;
