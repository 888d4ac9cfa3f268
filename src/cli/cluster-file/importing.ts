import { existsSync, globSync, lstatSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { importKeepalived, importPacemaker, NO_SURROUNDINGS } from "../../core/import/index.ts";
import type { ImportedFile, SourceFile } from "../../core/import/index.ts";
import { clusterFileShape } from "../../model/cluster-file/declaration.ts";
import { readShape } from "../../model/cluster-file/reading.ts";
import { invalid, limitClause, MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";
import { decodeText } from "../../model/text/decoding.ts";
import { muster } from "../../model/text/quote.ts";
import { readUserFile } from "../../platform/text/user-file.ts";
import { readXml } from "../../platform/xml/reader.ts";
import { readYaml, writeCommentedYaml } from "../cluster-yaml.ts";
import type { CommonOptions } from "../common.ts";
import { readInput, reasonOf, writeOutput } from "../files.ts";
import { data, json, printNote } from "../output.ts";

/** `cluster import`: reads the foreign configuration, and writes the cluster file with its secret files. */

export interface ImportSource {
  readonly pacemaker?: string | undefined;
  readonly keepalived?: string | undefined;
}

export interface ImportOptions extends CommonOptions, ImportSource {
  readonly dryRun?: boolean;
}

export function importTo(file: string | undefined, options: ImportOptions): void {
  const { imported, text } = translateFile(options);
  const { remarks, values } = imported;
  const secrets = [...imported.secrets].map(
    ([path, content]) => [join(dirname(file ?? "."), path), `${content}\n`] as const,
  );
  // All are checked before the first is written.
  const missing = secrets.filter(([path, content]) => !hasContent(path, content, true));
  const isMissing = file !== undefined && !hasContent(file, text, false);
  if (options.dryRun !== true) {
    for (const [path, content] of missing) writeSecret(path, content);
    if (isMissing) writeOutput(file, text);
  }
  if (options.json === true) json({ file: values, remarks, secretFiles: secrets.map(([path]) => path) });
  else if (file === undefined || options.dryRun === true) data(text);
  const paths = [...(file === undefined ? [] : [file]), ...secrets.map(([path]) => path)].join(", ");
  if (options.dryRun === true) printNote(`${paths && `It would write ${paths}. `}Nothing was changed.`);
  else if (paths !== "") printNote(`Wrote ${paths}.`);
  if (remarks.length > 0) {
    const count =
      remarks.length === 1 ? "One comment in the file names" : `${remarks.length} comments in the file name`;
    printNote(`${count} what is not translated, acts differently, or is left to do.`);
    process.exitCode = 1;
  } else printNote("Everything is translated.");
  if (file !== undefined && options.dryRun !== true)
    printNote(`Read it, and then: ${muster`cluster apply ${file} --dry-run`}`);
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the file and the line */
export function translateFile({ pacemaker, keepalived }: ImportSource): { imported: ImportedFile; text: string } {
  const name = pacemaker ?? keepalived;
  if (name === undefined || (pacemaker !== undefined && keepalived !== undefined))
    throw invalid("--pacemaker", "give either it or --keepalived, with the file to import");
  const source =
    pacemaker === undefined
      ? readInput(name, "--keepalived", limits.keepalivedFile)
      : readInput(name, "--pacemaker", limits.cib);
  try {
    const imported =
      pacemaker === undefined ? importKeepalived({ name, text: source }, included) : importPacemaker(cibOf(source));
    const text = writeCommentedYaml(imported.values, imported.header, imported.comments);
    requireValid(text);
    return { imported, text };
  } catch (error) {
    if (!(error instanceof MusterError) || error.code !== "MUSTER_INVALID_ARGUMENT") throw error;
    const field = `${name === "-" ? "the standard input" : name}: ${String(error.details["field"])}`;
    throw new MusterError(error.code, { ...error.details, field }, { cause: error });
  }
}

function cibOf(text: string) {
  if (text.trimStart().startsWith("<")) return readXml(text);
  throw invalid("line 1", "it is not XML. Save the CIB with: cibadmin --query");
}

/** A very large configuration can exceed the limits of a cluster file. */
function requireValid(text: string): void {
  const field = "its cluster file";
  if (Buffer.byteLength(text) > limits.clusterFile.max) throw invalid(field, limitClause(limits.clusterFile));
  const [problem] = readShape(clusterFileShape, readYaml(text), NO_SURROUNDINGS).problems;
  if (problem !== undefined) throw invalid(field, `${problem.at.join(".")}: ${problem.text.replace(/\.$/, "")}`);
}

/** As in keepalived, a relative pattern begins at the including file, and `**` does not descend. */
function* included(pattern: string, from: SourceFile): Iterable<SourceFile> {
  if ((pattern.match(/[{,]/g) ?? []).length > 8 || /\{[^}]*\.\./.test(pattern))
    throw new Error("its pattern has too many alternatives");
  const cwd = dirname(from.name);
  for (const match of globSync(pattern.replaceAll(/\*{2,}/g, "*"), { cwd }).sort()) {
    const name = isAbsolute(match) ? match : join(cwd, match);
    let text: string;
    try {
      // A pipe or a device would never finish.
      if (!statSync(name).isFile()) continue;
      text = decodeText(readUserFile(name, limits.keepalivedFile));
    } catch (error) {
      throw new Error(`${name} cannot be read: ${reasonOf(error)}`, { cause: error });
    }
    yield { name, text };
  }
}

/**
 * @returns false if it can be written: it does not exist, or is an empty file that is no secret
 * @throws MusterError if it has other content, so that an edited file or another password is never lost
 */
function hasContent(path: string, content: string, isSecret: boolean): boolean {
  let problem: string;
  try {
    const stats = (isSecret ? lstatSync : statSync)(path, { throwIfNoEntry: false });
    if (stats === undefined || (!isSecret && stats.isFile() && stats.size === 0)) return false;
    const isSame = stats.isFile() && readUserFile(path, limits.clusterFile).equals(Buffer.from(content));
    if (isSame && (!isSecret || (stats.mode & 0o077) === 0)) return true;
    const state = isSame ? "other users can read it" : "has other content";
    problem = `it exists, and ${state}. Delete it, or import into another directory`;
  } catch (error) {
    problem = `it cannot be used: ${reasonOf(error)}`;
  }
  throw invalid(path, problem);
}

function writeSecret(path: string, content: string): void {
  try {
    if (!existsSync(dirname(path))) mkdirSync(dirname(path), { mode: 0o700 });
    writeFileSync(path, content, { mode: 0o600, flag: "wx", flush: true });
  } catch (error) {
    throw invalid(path, `it cannot be written: ${reasonOf(error)}`);
  }
}
