import { registerHooks } from "node:module";
import type { Patch } from "../patches.ts";
import { patched } from "../patches.ts";
import { REAL_RULES } from "./rules.ts";
import type { Rules } from "./rules.ts";

/**
 * Deliberate bugs: each is a patched copy of the sources, and counts as found only when it loses an acknowledged
 * commit. The first twelve weaken one step of the protocol each. Where a second guard would hide one, that is removed
 * too.
 */

const SOURCES = {
  configuration: "../../../src/drivers/postgresql/configuration.ts",
  ledger: "../../../src/model/replicas/ledger.ts",
  primary: "../../../src/drivers/postgresql/rules/primary.ts",
  standby: "../../../src/drivers/postgresql/rules/standby.ts",
  upgrade: "../../../src/drivers/postgresql/rules/upgrade.ts",
} as const;
type Source = keyof typeof SOURCES;

type Weakening = Partial<Record<Source, readonly Patch[]>> & Pick<Rules, "keepsId" | "followsOldest">;

const WEAKENINGS = {
  "take by an incomplete copy": { ledger: [["isChosen ? null : whyNotComplete(ledger, copy)", "null"]] },
  "empty setting at promotion": { primary: [['"promote", setting: BLOCKED', '"promote", setting: []']] },
  "drop with the setting first": {
    primary: [
      ["drop(memory, running) ??", ""],
      [
        "configure(memory, running) ??",
        `configure(memory, { ...running, others: running.others.filter((it) => !faultOfCopy(memory, running, it)) }) ??
        drop(memory, running) ??`,
      ],
    ],
  },
  // Second guard: a primary resigns when the answer shows it a newer generation.
  "drop by an old generation": {
    ledger: [
      [
        "if (change.generation !== ledger.generation ||",
        'if ((change.kind !== "drop" && change.generation !== ledger.generation) ||',
      ],
      ["if (ledger.node !== node) return", 'if (change.kind !== "drop" && ledger.node !== node) return'],
    ],
    primary: [
      ["if (ledger.node !== nodeOfCopy(own) ||", 'if (before.phase !== "open") if (ledger.node !== nodeOfCopy(own) ||'],
    ],
  },
  "add with the log first": {
    primary: [
      [
        "const phase = memory.isWaitingProven",
        `const { version } = running.ledger;
        return [memory, { kind: "record", change: { kind: "add", generation, version, copies } }];
        const phase = memory.isWaitingProven`,
      ],
    ],
  },
  "add without a barrier": { primary: [["!haveFlushed(running, copies, barrier)", "false"]] },
  // Second guard, here and below: the id in the name of a copy changes with its data.
  "add with a barrier from before the version": {
    primary: [
      [
        "if (addition.version !== running.ledger.version)",
        'if (addition.phase === "recording" && addition.version !== running.ledger.version)',
      ],
      [
        "const { copies, version, phase, barrier } = addition;",
        "const { copies, phase, barrier } = addition, { version } = running.ledger;",
      ],
      ['{ ...addition, phase: "recording" }', '{ ...addition, version, phase: "recording" }'],
    ],
    keepsId: true,
  },
  "add without the version": { ledger: [["whyOutdated(ledger, change.version) ??", ""]] },
  "a standby on another timeline counts": { primary: [["(verified.includes(copy) ? copy : null)", "copy"]] },
  "rewind of a complete copy": {
    ledger: [["strike(ledger, (copy) => nodeOfCopy(copy) === node, wallMs)", "strike(ledger, () => false, wallMs)"]],
    keepsId: true,
  },
  "rewind without a log entry": {
    standby: [
      ["if (!isRecorded) return", "if (!isRecorded && ledger.complete.some((copy) => copy.startsWith(node))) return"],
    ],
    keepsId: true,
  },
  // Further guards: the id, and the generation in the name under which a standby connects.
  "following an older generation": {
    standby: [["seen.primary?.timeline === ledger.generation", "seen.primary !== null"]],
    keepsId: true,
    followsOldest: true,
  },
  "add without a probe": { primary: [["memory.isWaitingProven ? ", "true ? "]] },
  "add before the senders have reloaded": {
    primary: [['phase === "reload" && !haveAllReloaded(memory, running)', "false"]],
  },
  "names and their number change at once": { primary: [["isSafeChange(memory, running, wanted) ?", "true ?"]] },
  "commit of an upgrade by a deposed primary": {
    ledger: [['|| upgrade.phase !== "requested" || ledger.node !== node) return', ") return"]],
  },
  "upgrade taken back without a log entry": { upgrade: [['? "open" : "void"', '? "void" : "void"']] },
  "a subscriber waits only for the first slot": { configuration: [['slots.join(",")', 'slots[0] ?? ""']] },
} as const satisfies Record<string, Weakening>;

export type Bug = keyof typeof WEAKENINGS;
export const BUGS = Object.keys(WEAKENINGS) as Bug[];

export async function weakenedRules(bug: Bug): Promise<Rules> {
  const weakening: Weakening = WEAKENINGS[bug];
  const rules = { ...weakening, ...REAL_RULES };
  for (const source of Object.keys(SOURCES) as Source[]) {
    const patches = weakening[source];
    if (patches === undefined) continue;
    const url = new URL(`${SOURCES[source]}?bug=${BUGS.indexOf(bug)}`, import.meta.url).href;
    const hooks = registerHooks({
      load(one, context, next) {
        const loaded = next(one, context);
        return one === url ? { ...loaded, source: patched(String(loaded.source), patches) } : loaded;
      },
    });
    rules[source] = await import(url).finally(() => hooks.deregister());
  }
  return rules;
}
