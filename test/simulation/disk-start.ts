import type { Member } from "../../src/model/identifiers.ts";
import type { ResourceRecord } from "../../src/model/objects.ts";
import type { DriverChange, LedgerAnswer } from "../../src/model/storage/disk-ledger.ts";
import type { DiskConsent } from "../../src/model/storage/disks.ts";

/** A started resource, as far as disks are concerned. */
export interface Started {
  readonly resource: ResourceRecord;
  /** Of the order that started it. */
  readonly startGeneration: number;
  readonly owner: Member;
}

/** What a driver needs of its monitor. */
export interface DriverOptions {
  readonly consent: DiskConsent;
  /** `done` is not called if the start was given up meanwhile. */
  ledger(change: DriverChange, done: (answer: LedgerAnswer | string) => void): void;
}
