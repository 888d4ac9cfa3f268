import { command } from "./commands.ts";

/**
 * The slots of a gate (platform/network/lease-slots.ts) expire by the kernel's clock, which a lab cannot stop. So a
 * pause saves the time that they have left, and gives it back.
 */

const MS_PER_UNIT: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** @returns commands of nft that arm the host's slots for the time that they have left now */
export async function saveSlots(initProcessId: number): Promise<string> {
  // The JSON form has whole seconds only.
  const ruleset = await nft(initProcessId, ["list", "ruleset"]);
  const commands: string[] = [];
  for (const [, table, body] of ruleset.matchAll(/^table (\S+ \S+) \{$(.*?)^\}/gms)) {
    for (const [, set, content] of body!.matchAll(/^\tset (slot\d+) \{$(.*?)^\t\}/gms)) {
      const elements = [...content!.matchAll(/(\w+) timeout \w+ expires (\w+)/g)]
        .map(([, key, left]) => ({ key, leftMs: millisecondsOf(left!) }))
        // A timeout of 0 never expires.
        .filter(({ leftMs }) => leftMs > 0)
        .map(({ key, leftMs }) => `${key} timeout ${leftMs}ms`);
      if (elements.length > 0)
        commands.push(`flush set ${table} ${set}\n`, `add element ${table} ${set} { ${elements.join(", ")} }\n`);
    }
  }
  return commands.join("");
}

/** @param saved what {@link saveSlots} returned */
export async function restoreSlots(initProcessId: number, saved: string): Promise<void> {
  if (saved !== "") await nft(initProcessId, ["-f", "-"], saved);
}

/** Reads a time such as 1s250ms. */
function millisecondsOf(text: string): number {
  return [...text.matchAll(/(\d+)(ms|s|m|h)/g)].reduce(
    (sum, [, count, unit]) => sum + Number(count) * MS_PER_UNIT[unit!]!,
    0,
  );
}

function nft(initProcessId: number, args: readonly string[], input?: string): Promise<string> {
  return command(["nsenter", `--net=/proc/${initProcessId}/ns/net`, "nft", ...args], input);
}
