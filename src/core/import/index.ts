import { commandsOf } from "./commands.ts";
import { fileOf, remarkText } from "./file.ts";
import type { ImportedFile } from "./file.ts";
import { translateKeepalived } from "./keepalived/instances.ts";
import { parseKeepalived } from "./keepalived/syntax.ts";
import type { Includer, SourceFile } from "./keepalived/syntax.ts";
import type { SourceElement } from "./ledger.ts";
import { translateCib } from "./pacemaker/cib.ts";
import { configurationOf } from "./pacemaker/command-forms.ts";

/** The configurations of Pacemaker and keepalived in Muster's terms (docs/reference/import.md). */

export { NO_SURROUNDINGS } from "./draft.ts";
export type { ImportedFile, Includer, SourceFile };

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the line */
export function importPacemaker(cib: SourceElement): ImportedFile {
  return fileOf(translateCib(cib), "Pacemaker");
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the line */
export function importKeepalived(file: SourceFile, include: Includer): ImportedFile {
  return fileOf(translateKeepalived(parseKeepalived(file, include)), "keepalived");
}

export interface TranslatedLine {
  readonly commands: readonly string[];
  readonly notes: readonly string[];
}

/** A command line of pcs or crm. @returns undefined if it configures nothing, or has a form that is not read */
export function translateLine(args: readonly string[]): TranslatedLine | undefined {
  const line = configurationOf(args);
  if (line === undefined) return undefined;
  const { draft, remarks } = translateCib(line.configuration);
  const commands = commandsOf(draft, line.existing);
  const notes = remarks.map(remarkText);
  return { commands, notes: commands.length + notes.length > 0 ? notes : ["Muster needs no command for this."] };
}
