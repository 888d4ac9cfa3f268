import type { ImportLossKind } from "../../model/vms/requests.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import { childOf, consequenceOf, isHarmlessAttribute, isJudgedByParts, UNKNOWN_LOSS } from "./libvirt-losses.ts";
import type { ImportLoss } from "./libvirt-losses.ts";

/** Keeps track of the parts of a libvirt domain that an import has read, and names all others. */

/** Elements that describe what every VM has, with the attribute values for which that is true. */
const IMPLIED: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  "features/acpi": {},
  "features/apic": {},
  "features/pae": {},
  "features/smm": {},
  // The order is judged as a whole.
  "os/boot": {},
  "devices/emulator": {},
  "devices/controller": { type: /^(pci|usb|sata|ide|virtio-serial|scsi)$/ },
  "devices/input": { type: /^(mouse|keyboard|tablet)$/ },
  "devices/audio": { type: /^none$/ },
  "devices/memballoon": { model: /^none$/ },
  "devices/rng": { model: /^virtio/ },
  "devices/panic": { model: /^isa$/ },
};
/** A disk's name is repeated in the note about each element below it. */
export const LABEL_LENGTH_MAX = 32;

/** Remembers what has been read. */
export class Reader {
  readonly losses: ImportLoss[] = [];
  readonly changes: string[] = [];
  readonly #read = new Map<XmlElement, Set<string> | "whole">();

  lose(kind: ImportLossKind, text: string): void {
    this.losses.push({ kind, text });
  }

  all(parent: XmlElement | undefined, name: string): XmlElement[] {
    return parent?.children.filter((one) => one.name === name) ?? [];
  }

  /** The first child with the name, marked as read. */
  child(parent: XmlElement | undefined, name: string): XmlElement | undefined {
    const [found] = this.all(parent, name);
    this.attribute(found, "");
    return found;
  }

  text(parent: XmlElement | undefined, name: string): string {
    return this.child(parent, name)?.text.trim() ?? "";
  }

  /** "" if it is absent. */
  attribute(element: XmlElement | undefined, name: string): string {
    const read = element && (this.#read.get(element) ?? new Set<string>());
    if (read instanceof Set) this.#read.set(element!, read.add(name));
    return element?.attributes.get(name) ?? "";
  }

  /** Marks the attribute as read only if it has this value. */
  implied(element: XmlElement | undefined, name: string, value: RegExp): void {
    if (value.test(element?.attributes.get(name) ?? "")) this.attribute(element, name);
  }

  /** Marks it as read, with all that it contains. */
  whole(element: XmlElement | undefined): void {
    if (element !== undefined) this.#read.set(element, "whole");
  }

  /** Notes everything below the element that was not read. @param key its path without the names of disks */
  noteRest(element: XmlElement, path: string, key: string): void {
    const read = this.#read.get(element);
    if (read === "whole") return;
    const left = [...element.attributes].filter(([name]) => read?.has(name) !== true);
    const shown = (some: typeof left): string => some.map(([name, value]) => `${name}='${value}'`).join(" ");
    const implied = Object.hasOwn(IMPLIED, key) ? Object.entries(IMPLIED[key]!) : null;
    const isImplied = implied?.every(([name, value]) => value.test(element.attributes.get(name) ?? "")) === true;
    if (isImplied) return;
    if (read === undefined && !isJudgedByParts(key)) {
      const loss = consequenceOf(key, element);
      if (loss === null) this.changes.push(`<${path}>`);
      else this.lose(loss[0], `<${`${path} ${shown(left)}`.trim()}> is dropped: ${loss[1]}.`);
      return;
    }
    const { harmless, unknown } = Object.groupBy(left, ([name, value]) =>
      isHarmlessAttribute(key, name, value) ? "harmless" : "unknown",
    );
    const where = `of <${path || "domain"}>`;
    if (harmless !== undefined) this.changes.push(`${shown(harmless)} ${where}`);
    if (unknown !== undefined) this.lose(UNKNOWN_LOSS[0], `${shown(unknown)} ${where} is dropped: ${UNKNOWN_LOSS[1]}.`);
    const counts = new Map<string, number>();
    for (const one of element.children) {
      // Equal devices are numbered, so that each has a line of its own.
      const count = counts.set(one.name, (counts.get(one.name) ?? 0) + 1).get(one.name)!;
      const label =
        childOf(one, "mac")?.attributes.get("address") ??
        childOf(one, "target")?.attributes.get("dev") ??
        (count > 1 ? String(count) : undefined);
      const step = `${path === "" ? "" : "/"}${one.name}`;
      this.noteRest(
        one,
        `${path}${step}${label === undefined ? "" : `[${label.slice(0, LABEL_LENGTH_MAX)}]`}`,
        key + step,
      );
    }
  }
}
