import type { Ledger, SourceElement } from "../ledger.ts";

/** The directives of one block. Of a repeated one, the last counts, and the others are named. */
export class Block {
  readonly element: SourceElement;
  readonly #ledger: Ledger;
  readonly #last: ReadonlyMap<string, SourceElement>;

  constructor(ledger: Ledger, element: SourceElement) {
    this.element = element;
    this.#ledger = ledger;
    this.#last = new Map(element.children.map((child) => [child.name, child]));
  }

  get name(): string {
    return this.element.attributes.get("0") ?? "";
  }

  find(keyword: string): SourceElement | undefined {
    return this.#last.get(keyword);
  }

  /** Its first argument, without consuming it. "" = it has none. */
  peek(keyword: string): string | undefined {
    const directive = this.find(keyword);
    return directive && (directive.attributes.get("0") ?? "");
  }

  /** Only for a value that is translated whatever it is, or whose whole block is declined otherwise. */
  take(keyword: string): string | undefined {
    this.translate(keyword, () => undefined);
    return this.peek(keyword);
  }

  /** @param translate is not called without the directive, and returns why it has not translated it */
  translate(keyword: string, translate: (value: string) => string | undefined): void {
    const directive = this.find(keyword);
    if (directive === undefined) return;
    const reason = translate(this.peek(keyword)!);
    if (reason === undefined) this.#ledger.consume(directive, "0");
    else this.#ledger.decline(directive, reason);
  }

  /** The lines of all its inner blocks with these keywords. */
  lines(...keywords: readonly string[]): SourceElement[] {
    return this.element.children.flatMap(({ name, children }) => (keywords.includes(name) ? children : []));
  }
}

/** @returns milliseconds; null if the text is not a number of seconds */
export function secondsOf(text: string): number | null {
  return /^\d{1,7}(\.\d{1,6})?$/.test(text) ? Math.round(Number(text) * 1000) : null;
}
