import type { Registrations } from "../scsi/keys.ts";

/** The data of the NVMe command Reservation Report (NVM Express Base Specification 2.0, 7.5). No I/O. */

/** The extended form is for 128-bit host identifiers, which every fabric uses. An entry is as long as the header. */
const FORMS = { short: { entryBytes: 24, keyAt: 16 }, extended: { entryBytes: 64, keyAt: 8 } };
const TYPE_AT = 4;
const COUNT_AT = 5;
const STATUS_AT = 2;
const TYPE = { none: 0, registrantsOnly: 3, allRegistrants: [5, 6] };

/** @throws Error if the report is incomplete */
export function parseReport(report: Buffer, form: keyof typeof FORMS): Registrations {
  const { entryBytes, keyAt } = FORMS[form];
  const count = report.length < entryBytes ? Number.POSITIVE_INFINITY : report.readUInt16LE(COUNT_AT);
  if (report.length < (count + 1) * entryBytes) throw new Error("the reservation report of the disk is incomplete");
  const entries = Array.from({ length: count }, (_, index) => report.subarray((index + 1) * entryBytes));
  const keys = entries.map((entry) => entry.readBigUInt64LE(keyAt));
  const type = report[TYPE_AT]!;
  if (type === TYPE.none) return { keys, holder: null };
  const key = TYPE.allRegistrants.includes(type) ? 0n : keys[entries.findIndex((entry) => entry[STATUS_AT]! & 1)];
  if (key === undefined) throw new Error("the disk reports a reservation without a holder");
  return { keys, holder: { key, isRegistrantsOnly: type === TYPE.registrantsOnly } };
}
