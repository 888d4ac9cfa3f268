import { roundedSize } from "../../../model/text/sizes.ts";
import { momentText } from "../../parts/moments.ts";
import type { Column } from "../../parts/Table.tsx";

/** The columns that the tables of backups share. */

export function timeColumn<Row>(name: string, timeOf: (row: Row) => number | null): Column<Row> {
  return { name, value: (row) => timeOf(row) ?? 0, cell: (row) => (timeOf(row) ? momentText(timeOf(row)!) : "–") };
}

export function sizeColumn<Row>(sizeOf: (row: Row) => number | undefined): Column<Row> {
  const cell = (row: Row): string => (sizeOf(row) === undefined ? "–" : roundedSize(sizeOf(row)!));
  return { name: "Size", value: (row) => sizeOf(row) ?? -1, cell, isMinor: true };
}
