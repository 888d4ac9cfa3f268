/** Sizes as systemd and administrators write them: 512M is 512 × 1024 × 1024 bytes. */

const SUFFIXES = ["", "K", "M", "G", "T"];

/** @returns bytes; null when it is no size */
export function readSize(text: string): number | null {
  const match = /^(\d{1,15})([KMGT]?)(?:i?B)?$/i.exec(text.trim());
  return match === null ? null : Number(match[1]) * 1024 ** SUFFIXES.indexOf(match[2]!.toUpperCase());
}

/** The inverse: with the greatest suffix that leaves a whole number. */
export function writeSize(bytes: number): string {
  let value = bytes;
  let suffix = 0;
  for (; value > 0 && value % 1024 === 0 && suffix < SUFFIXES.length - 1; suffix++) value /= 1024;
  return `${value}${SUFFIXES[suffix]}`;
}

/** For reading only, with at most one decimal: "1.5 GiB". */
export function roundedSize(bytes: number): string {
  const power = Math.min(SUFFIXES.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1024 ** power;
  return `${Number(value.toFixed(value < 10 && power > 0 ? 1 : 0))} ${SUFFIXES[power]}${power === 0 ? "" : "i"}B`;
}
