import type { FilePath } from "../../model/cluster-file/entries.ts";

/**
 * The account of a foreign configuration. A translation marks what it has consumed, and a final walk over the whole
 * tree names everything else. So a case that the translation does not know is reported, and cannot be lost.
 */

/** An element of a CIB, or a directive of keepalived with its arguments as the attributes "0", "1" and so on. */
export interface SourceElement {
  readonly name: string;
  /** 0 = it is not from a file. */
  readonly line: number;
  /** Only for an element of an included file. */
  readonly file?: string | undefined;
  readonly attributes: ReadonlyMap<string, string>;
  readonly children: readonly SourceElement[];
  readonly text: string;
}

/** What the user must review. "differs" = it is translated, but acts differently. "manual" = a step is left to do. */
export interface Remark {
  readonly kind: "untranslated" | "differs" | "manual";
  /** Its place in the cluster file. */
  readonly at: FilePath;
  readonly line: number;
  readonly file?: string | undefined;
  /** It has no secret. */
  readonly subject: string;
  readonly reason: string;
}

/** What the walk must know about a format. */
export interface Dialect {
  /** It only contains other elements, so it needs no translation of its own. */
  isContainer(element: SourceElement): boolean;
  /** It has no meaning in Muster, with all that it contains. */
  isMeaningless(element: SourceElement, parent: SourceElement): boolean;
  isMeaninglessAttribute(element: SourceElement, attribute: string): boolean;
  /** For a comment, without secrets. @param attributes only these are meant */
  describe(element: SourceElement, parent: SourceElement, attributes?: readonly string[]): string;
  /** For an element that no translation has consumed or declined. */
  reasonFor(element: SourceElement, parent: SourceElement): string;
}

export const NO_EQUIVALENT = "Muster has no equivalent.";

export class Ledger {
  readonly #consumed = new Map<SourceElement, Set<string>>();
  readonly #declined = new Map<SourceElement, string>();
  readonly #notes = new Map<SourceElement, Map<string, Remark["kind"]>>();
  readonly #places = new Map<SourceElement, FilePath>();

  /** Consumes the element and these attributes. Its other attributes and its children remain to be accounted for. */
  consume(element: SourceElement, ...attributes: readonly string[]): void {
    const consumed = this.#consumed.getOrInsertComputed(element, () => new Set());
    for (const attribute of attributes) consumed.add(attribute);
  }

  /** Consumes it with all its attributes and descendants. */
  consumeTree(element: SourceElement): void {
    this.#consumed.set(element, new Set(element.attributes.keys()));
    for (const child of element.children) this.consumeTree(child);
  }

  /** Names the whole element, even if a part of it was consumed. @returns undefined, for the caller to return */
  decline(element: SourceElement, reason: string): undefined {
    this.#declined.getOrInsert(element, reason);
  }

  note(element: SourceElement, kind: "differs" | "manual", reason: string): void {
    this.#notes.getOrInsertComputed(element, () => new Map()).set(reason, kind);
  }

  /** Sets where the remarks about the element and its descendants go. */
  place(element: SourceElement, at: FilePath): void {
    this.#places.set(element, at);
  }

  /** In the order of the source. */
  remarks(root: SourceElement, dialect: Dialect): Remark[] {
    const remarks: Remark[] = [];
    const walk = (element: SourceElement, parent: SourceElement, outer: FilePath): void => {
      const at = this.#places.get(element) ?? outer;
      const add = (kind: Remark["kind"], reason: string, attributes?: readonly string[]): void => {
        const subject = dialect.describe(element, parent, attributes);
        remarks.push({ kind, at, line: element.line, file: element.file, subject, reason });
      };
      const declined = this.#declined.get(element);
      if (declined !== undefined) return add("untranslated", declined);
      const consumed = this.#consumed.get(element);
      if (consumed === undefined && dialect.isMeaningless(element, parent)) return;
      if (consumed === undefined && !dialect.isContainer(element))
        return add("untranslated", dialect.reasonFor(element, parent));
      for (const [reason, kind] of this.#notes.get(element) ?? []) add(kind, reason);
      const rest = [...element.attributes.keys()].filter(
        (name) => consumed?.has(name) !== true && !dialect.isMeaninglessAttribute(element, name),
      );
      if (rest.length > 0) add("untranslated", NO_EQUIVALENT, rest);
      if (element.text.trim() !== "") add("untranslated", "The text inside this element has no known meaning.");
      for (const child of element.children) walk(child, element, at);
    };
    walk(root, root, []);
    return remarks;
  }
}

export function childrenNamed(element: SourceElement | undefined, ...names: readonly string[]): SourceElement[] {
  return element?.children.filter(({ name }) => names.includes(name)) ?? [];
}

/** A table from lines of "KEY KEY… | TEXT". */
export function reasonTable(...lines: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    lines.flatMap((line) => {
      const [keys = "", reason = ""] = line.split(" | ");
      return keys.split(" ").map((key) => [key, reason] as const);
    }),
  );
}

export function nameSet(names: string): ReadonlySet<string> {
  return new Set(names.trim().split(/\s+/));
}
