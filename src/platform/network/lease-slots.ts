import { MusterError } from "../../model/errors.ts";
import { replaceBatch } from "./nftables-batch.ts";
import type { SetContent } from "./nftables-batch.ts";

/**
 * A lease in the kernel as nftables text: pure. Slots are sets with time-outs, which every look-up compares with the
 * clock: an element expires by itself. The map `pointed` leads to the chain of one slot; replacing its elements is one
 * transaction. A packet to be checked goes to the chain `lease`; while no slot is pointed at that lives, it is dropped.
 */

/** As many as the leases of both kinds of cluster have; tests compare them. */
export const SLOTS = 8;

/**
 * What the kernel has for the values of {@link SlotFamily}: families of addresses as one byte, protocols as two of the
 * network's order.
 */
const KEYS: Readonly<Record<string, Uint8Array>> = {
  ipv4: Uint8Array.of(2),
  ipv6: Uint8Array.of(10),
  arp: Uint8Array.of(0x08, 0x06),
};

/** The key under which a table of this family asks its slots: the same for every packet of a kind. */
export interface SlotFamily {
  readonly name: "inet" | "arp";
  readonly key: string;
  readonly values: readonly string[];
}

/** @param open the verdict for a packet whose slot lives */
export function slotLines({ key }: SlotFamily, open: string): string[] {
  const lines: string[] = [];
  for (let slot = 0; slot < SLOTS; slot++)
    lines.push(
      `set slot${slot} {`,
      `typeof ${key}`,
      "flags timeout",
      "}",
      `chain slot${slot} {`,
      `${key} @slot${slot} ${open}`,
      "counter drop",
      "}",
    );
  return [
    ...lines,
    "map pointed {",
    `typeof ${key} : verdict`,
    "}",
    "chain lease {",
    `${key} vmap @pointed`,
    "counter drop",
    "}",
  ];
}

/**
 * The transactions for the slots of tables that are alike. They are needed several times a second, so each is made
 * once.
 */
export class SlotBatches {
  readonly #families: readonly SlotFamily[];
  readonly #tables: readonly string[];
  readonly #arming = new Map<number, { readonly timeoutMs: number; readonly batch: Buffer }>();
  readonly #pointing = new Map<number, Buffer>();

  constructor(families: readonly SlotFamily[], ...tables: readonly string[]) {
    this.#families = families;
    this.#tables = tables;
  }

  /** @throws MusterError MUSTER_PROPERTY_RANGE */
  arm(slot: number, timeoutMs: number): Buffer {
    const known = this.#arming.get(slot);
    if (known?.timeoutMs === timeoutMs) return known.batch;
    const batch = replaceBatch(this.#tables.flatMap((table) => armedSlots(this.#families, table, slot, timeoutMs)));
    this.#arming.set(slot, { timeoutMs, batch });
    return batch;
  }

  /** @throws MusterError MUSTER_PROPERTY_RANGE */
  point(slot: number): Buffer {
    return this.#pointing.getOrInsertComputed(slot, () =>
      replaceBatch(this.#tables.flatMap((table) => pointedSlots(this.#families, table, slot))),
    );
  }
}

/**
 * The contents of the sets that arm a lease slot. Each set is emptied and filled in one transaction, because a plain
 * `add` would not extend the timeout of an existing element.
 */
function armedSlots(families: readonly SlotFamily[], table: string, slot: number, timeoutMs: number): SetContent[] {
  checkSlot(slot);
  checkTimeout(timeoutMs);
  return families.map(({ name, values }) => ({
    family: name,
    table,
    set: `slot${slot}`,
    elements: values.map((value) => ({ key: keyOf(value), timeoutMs })),
  }));
}

/** The map that leads to a slot. */
function pointedSlots(families: readonly SlotFamily[], table: string, slot: number): SetContent[] {
  checkSlot(slot);
  return families.map(({ name, values }) => ({
    family: name,
    table,
    set: "pointed",
    elements: values.map((value) => ({ key: keyOf(value), goto: `slot${slot}` })),
  }));
}

export function closeSlots(families: readonly SlotFamily[], table: string): string {
  return families.map(({ name }) => `flush map ${name} ${table} pointed`).join("\n");
}

function checkSlot(slot: number): void {
  if (!Number.isInteger(slot) || slot < 0 || slot >= SLOTS)
    throw new MusterError("MUSTER_PROPERTY_RANGE", { field: "slot", value: slot, range: `0 to ${SLOTS - 1}` });
}

function checkTimeout(timeoutMs: number): void {
  if (!Number.isSafeInteger(timeoutMs) || timeoutMs < 1)
    throw new MusterError("MUSTER_PROPERTY_RANGE", {
      field: "timeoutMs",
      value: timeoutMs,
      range: "whole numbers from 1",
    });
}

function keyOf(value: string): Uint8Array {
  const key = KEYS[value];
  if (key === undefined) throw new MusterError("MUSTER_INTERNAL", { problem: `'${value}' is not a key of a slot` });
  return key;
}
