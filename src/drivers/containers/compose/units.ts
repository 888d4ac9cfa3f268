import type { Value } from "./document.ts";

/** The units of the Compose Specification. Each function throws an Error, as a clause. */

const UNIT_MS: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** "1m30s" in milliseconds. */
export function durationOf(value: Value): number {
  const text = value.text();
  if (!/^(0|(\d+(\.\d+)?(us|ms|s|m|h))+)$/.test(text)) throw new Error("a duration such as 30s or 1m30s is required");
  const parts = [...text.matchAll(/([\d.]+)([a-z]+)/g)];
  return Math.round(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit!]!, 0));
}

/** "512m" in bytes. */
export function bytesOf(value: Value): number {
  const [, amount, unit = ""] = /^(\d+(?:\.\d+)?) ?([kmgt]?)i?b?$/.exec(value.text().toLowerCase()) ?? [];
  if (amount === undefined) throw new Error("a size such as 512m or 2g is required");
  return Math.round(Number(amount) * 1_024 ** (unit === "" ? 0 : "kmgt".indexOf(unit) + 1));
}

export function numberOf(value: Value): number {
  const text = value.text();
  if (!/^-?(\d+|\d*\.\d+)$/.test(text)) throw new Error("a number is required");
  return Number(text);
}
