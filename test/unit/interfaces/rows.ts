import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import type { FieldsOf } from "../../../src/automation/requests.ts";
import type { Values } from "../../../src/console/actions/action.ts";
import type { ProcedureName } from "../../../src/model/procedures/index.ts";
import { procedures } from "../../../src/model/procedures/index.ts";
import { ntHash } from "../../../src/platform/security/nt-hash.ts";
import type { Site } from "./site.ts";

/** The form of the rows in procedure-rows.ts. */

/** One request in its three spellings. It is sent to a new cluster (site.ts) each time. */
export interface Row<Input = object> {
  readonly before?: (site: Site) => Promise<unknown>;
  /** What follows the procedure's name on the command line. */
  readonly line: string;
  /** The object that is selected in the console, and the texts of the form by the names of their options. */
  readonly form: readonly [subject: string | null, values: Values];
  /** The fields of a script. */
  readonly input: Input;
  /** Present = it is rejected with this message, and must change nothing. */
  readonly error?: RegExp;
  /** What a rejected request must leave as it was. Default: the whole database, and the files of the nodes. */
  readonly compares?: (site: Site) => string;
  /** It is accepted, and must change nothing. */
  readonly isReading?: true;
  /** Absent = there is none. */
  readonly warning?: RegExp;
}

export type Rows = { readonly [Name in ProcedureName]?: readonly Row<FieldsOf<Name>>[] };

export const directory = mkdtempSync(join(tmpdir(), "muster-procedures-"));
after(() => rmSync(directory, { recursive: true }));

/** @returns the path of a new file with this content */
export function file(name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** A database without its times, and the identifiers and secrets that are random. */
export const comparable = (durable: string): string =>
  durable
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, "UUID")
    .replace(/52:54:00(:[\da-f]{2}){3}/g, "MAC")
    .replace(/\b[\da-f]{64}\b/g, "HASH")
    .replace(/Muster-[\da-f-]{31}/g, "LABEL")
    .replace(/("pairing\\*":\{\\*"id\\*":\\*")[\da-f]{12}/g, "$1PAIRING")
    .replace(/(pool:|"(?:id|key|undoes)\\*":\\*")[\da-f]{8}/g, "$1MEMBER")
    .replace(/(ChapSecrets\\*":\[\\*"\w+=)[\w-]{16}(?=\\*")/g, "$1GENERATED")
    // Only the command line has a path for a compose file. The others send its content.
    .replace(/\{\\*"ComposeFile\\*":[^}]*\}/g, "{}")
    .replace(/("DataId\\*":\\*")[\da-f]{16}/g, "$1MARK")
    .replace(/sealed:[^"\\]+/g, "SECRET")
    .replace(/((?:WallMs|tookMs)\\*":)\d+/g, "$1TIME");

/** The row's input as the API takes it. For a share's user, a script has the password, and its client the hash. */
export function inputOf(name: ProcedureName, { input }: Row): object {
  const { password, ...rest }: Readonly<Record<string, unknown>> = { ...input };
  if (password === undefined || !("passwordHash" in procedures[name].fields)) return input;
  return { ...rest, passwordHash: ntHash(String(password)) };
}
