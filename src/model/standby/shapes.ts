import { invalid } from "../errors.ts";
import { readAddressMap } from "../networks/address-map.ts";
import { parseAddress } from "../networks/addresses.ts";
import { SIDES } from "./pairing.ts";
import type { Greeting, Pairing, StandbyReport, Turn } from "./pairing.ts";

/** Checks what another cluster has sent. Its addresses become access rules, and its texts are stored and shown. */

type Check = (value: unknown) => boolean;
type Shape = Readonly<Record<string, Check>>;

const ITEMS_MAX = 10_000;

const isBag = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const isText: Check = (value) => typeof value === "string" && value.length <= 4_096;
const isLabel: Check = (value) => typeof value === "string" && /^\P{Cc}{1,256}$/u.test(value);
const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) < 2 ** 52;
const isTime: Check = (value) => isCount(value) && (value as number) < 2 ** 47;
const isFlag: Check = (value) => typeof value === "boolean";
const isAddress: Check = (value) => typeof value === "string" && /^[\da-f.:]+$/i.test(value) && !!parseAddress(value);

const oneOf =
  (...choices: readonly unknown[]): Check =>
  (value) =>
    choices.includes(value);
const orNull =
  (check: Check): Check =>
  (value) =>
    value === null || check(value);
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.length <= ITEMS_MAX && value.every(check);
const recordOf =
  (check: Check): Check =>
  (value) =>
    isBag(value) && listOf(check)(Object.values(value));
/** It has no other fields, and may lack any. */
const partOf =
  (shape: Shape): Check =>
  (value) =>
    isBag(value) && Object.entries(value).every(([key, one]) => Object.hasOwn(shape, key) && shape[key]!(one));
/** A later release may send more. */
const whole =
  (shape: Shape): Check =>
  (value) =>
    isBag(value) && Object.entries(shape).every(([key, check]) => check(value[key]));

function isMap(value: unknown): boolean {
  try {
    return listOf(isText)(value) && readAddressMap(value as string[]).length >= 0;
  } catch {
    return false;
  }
}

const SITE: Shape = {
  side: oneOf(...SIDES),
  term: isCount,
  clusterId: isLabel,
  name: isLabel,
  authority: isLabel,
  apiPort: (value) => isCount(value) && (value as number) <= 65_535,
  nodes: listOf(whole({ name: isLabel, addresses: listOf(isAddress), sources: listOf(isAddress) })),
  sinceWallMs: isTime,
};
const SETTINGS: Shape = { map: isMap, maxAgeMs: isTime, testDays: isTime };
const isMark = whole({ id: isLabel, atWallMs: isTime });
const PROGRESS: Shape = {
  configuration: orNull(isMark),
  copies: listOf(
    whole({
      role: isLabel,
      method: oneOf("stream", "backup", "settings"),
      dataAtWallMs: orNull(isTime),
      isCurrent: isFlag,
      lacks: listOf(isText),
    }),
  ),
  problem: orNull(isText),
  lastTest: orNull(
    whole({
      atWallMs: isTime,
      roleCount: isCount,
      failed: listOf(whole({ role: isLabel, hasPassed: isFlag, text: isText })),
      problem: orNull(isText),
    }),
  ),
};
const isReportChange = partOf({
  ...PROGRESS,
  lost: orNull(whole({ sinceWallMs: isTime, problem: isText })),
  announced: isText,
  refreshed: isText,
  restored: recordOf(isMark),
  undone: recordOf(listOf(isText)),
  hasAllSettings: isFlag,
  belongings: isText,
  generation: isCount,
  lastBackupsFor: isCount,
  recordedTerm: isCount,
  completedTerm: isCount,
});
const isPairingChange = partOf({
  ...SETTINGS,
  peer: whole({ ...SITE, link: isCount }),
  untilWallMs: isTime,
  target: isLabel,
  keepIn: orNull(isLabel),
});
const isTurn: Check = (value) =>
  [
    whole({ kind: oneOf("hear"), side: SITE["side"]!, term: isCount }),
    whole({ kind: oneOf("yield"), term: isCount, attempt: isCount }),
    whole({ kind: oneOf("resume", "handOver"), attempt: isCount }),
    whole({ kind: oneOf("promote", "rejoin"), term: isCount }),
  ].some((check) => check(value));
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const isGreeting = whole({
  site: whole(SITE),
  standby: optional(whole({ ...PROGRESS, ...SETTINGS })),
  backups: optional(
    whole({ ids: recordOf(isLabel), pending: orNull(isText), isAdvancing: isFlag, problem: orNull(isText) }),
  ),
});

export type PairingChange = Partial<
  Pick<Pairing, "map" | "maxAgeMs" | "testDays" | "untilWallMs" | "target" | "keepIn">
> & { readonly peer?: NonNullable<Pairing["peer"]> };

const checker =
  <Value>(check: Check, field: string) =>
  (value: unknown): Value => {
    if (!check(value)) throw invalid(field, "it has a field that is missing, unknown or of the wrong kind");
    return value as Value;
  };

/** These throw MusterError MUSTER_INVALID_ARGUMENT. */
export const checkGreeting = checker<Greeting>(isGreeting, "greeting");
export const checkTurn = checker<Turn>(isTurn, "turn");
export const checkPairingChange = checker<PairingChange>(isPairingChange, "change");
export const checkReportChange = checker<Partial<StandbyReport>>(isReportChange, "change");
