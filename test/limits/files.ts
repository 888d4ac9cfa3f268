import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { translateFile } from "../../src/cli/cluster-file/importing.ts";
import { Source } from "../../src/cli/cluster-file/source.ts";
import { readYaml } from "../../src/cli/cluster-yaml.ts";
import { readBackup, readInput } from "../../src/cli/files.ts";
import { readPassword } from "../../src/cli/secrets.ts";
import { importKeepalived } from "../../src/core/import/index.ts";
import { readSmallFile } from "../../src/drivers/containers/compose/directory.ts";
import { Findings, parseCompose } from "../../src/drivers/containers/compose/document.ts";
import { openFiles } from "../../src/drivers/containers/compose/files.ts";
import { invalid } from "../../src/model/errors.ts";
import { limits } from "../../src/model/limits.ts";
import type { Limit } from "../../src/model/limits.ts";
import { readXml } from "../../src/platform/xml/reader.ts";
import { some, trial } from "./trial.ts";
import type { Trial } from "./trial.ts";

/** Trials of the limits of files. */

function fileOf(content: (amount: number) => string | Buffer, read: (path: string) => unknown): Trial {
  return async (amount) => {
    const directory = mkdtempSync(join(tmpdir(), "muster-limits-"));
    try {
      writeFileSync(join(directory, "file"), content(amount));
      await read(join(directory, "file"));
    } finally {
      rmSync(directory, { recursive: true });
    }
  };
}

const filled = (bytes: number): Buffer => Buffer.alloc(bytes, "x");

function readClusterFile(path: string): void {
  const [mistake] = new Source(path).reading.problems;
  if (mistake !== undefined) throw invalid("file", mistake.text);
}

/** Roles as people write them, and blank lines for the rest. */
function clusterFile(bytes: number): string {
  const role = (at: number): string =>
    `  role${String(at).padStart(5, "0")}:\n    program: /srv/app\n    properties:\n      Environment:\n` +
    some(12, (number) => `        - VARIABLE_${number % 10}${number >> 3}=some value\n`).join("");
  const count = Math.floor((Math.min(bytes, limits.clusterFile.max) - 100) / role(0).length);
  return `version: 3\nroles:\n${some(count, role).join("")}`.padEnd(bytes, "\n");
}

/** A key and its punctuation count a little too, so this stays 5 % away from the limit on either side. */
function aliases(bytes: number, { max }: Limit): string {
  const count = Math.round((bytes * (bytes > max ? 1.05 : 0.95)) / 10_000);
  return `x-text: &a ${"x".repeat(10_000)}\nx-list: [${"*a, ".repeat(count)}]\n`;
}

function readCompose(text: string): void {
  const findings = new Findings();
  parseCompose(text, findings, "");
  if (findings.problems.length > 0) throw invalid("file", findings.problems[0]!.text);
}

const GLOBALS = "global_defs {\n}\n";

/** @param textsOf the files that a pattern matches */
function readKeepalived(text: string, textsOf: (pattern: string) => string[] = () => []): void {
  importKeepalived({ name: "file", text: GLOBALS + text }, (name) => textsOf(name).map((one) => ({ name, text: one })));
}

export const fileTrials = {
  clusterFile: fileOf(clusterFile, readClusterFile),
  expandedClusterFile: fileOf(
    (bytes) => `version: 3\n${aliases(bytes, limits.expandedClusterFile)}`,
    (path) => new Source(path),
  ),
  referredFile: fileOf(filled, (path) => {
    writeFileSync(`${path}.yaml`, "version: 3\nalerts: { ops: { to: { file: file } } }\n");
    readClusterFile(`${path}.yaml`);
  }),
  composeFile: fileOf(filled, (path) =>
    readSmallFile(path).catch(({ message }: Error) => Promise.reject(invalid("file", message))),
  ),
  composeFiles: (count: number) =>
    fileOf(filled, (path) => openFiles({ path, overrides: some(count - 1, () => path) }, false))(1),
  expandedComposeFile: trial((bytes) => readCompose(aliases(bytes, limits.expandedComposeFile))),
  yamlTokens: trial((count) => readYaml(`a${"\n".repeat(Math.min(count, 2 * limits.yamlTokens.max) - 1)}`)),
  yamlNesting: trial((levels) => readCompose(`${"{a: ".repeat(levels)}1${"}".repeat(levels)}`)),
  secretFile: fileOf(filled, (path) => readPassword(path, "--password-file")),
  optionFile: fileOf(filled, (path) => readInput(path)),
  clusterBackup: fileOf(filled, readBackup),
  xmlNesting: trial((levels) => readXml("<a>".repeat(levels) + "</a>".repeat(levels))),
  xmlElements: trial((count) => readXml(`<a>${"<b/>".repeat(count - 1)}</a>`)),
  cib: fileOf(
    (bytes) => Buffer.alloc(bytes, " ").fill("<configuration/>", 0, "<configuration/>".length),
    (pacemaker) => translateFile({ pacemaker }),
  ),
  keepalivedFile: fileOf(
    (bytes) => GLOBALS.padEnd(bytes, " "),
    (keepalived) => translateFile({ keepalived }),
  ),
  keepalivedNesting: trial((levels) => readKeepalived("a {\n".repeat(levels) + "}\n".repeat(levels))),
  includedFiles: trial((count) => readKeepalived("include *", () => some(count, () => ""))),
  includeNesting: trial((levels) =>
    readKeepalived(`include ${levels}`, (left) => [left === "1" ? "" : `include ${Number(left) - 1}`]),
  ),
};
