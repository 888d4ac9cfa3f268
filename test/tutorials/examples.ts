import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS } from "../support/patience.ts";

/** Runs a shell command on the host in its prompt, which is empty for the prompt `$`. */
export type Shell = (
  command: string,
  host: string,
) => Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;

/** Queries that a reader would repeat while the cluster settles. All other commands must succeed the first time. */
const REPEATABLE = /^curl |^journalctl |muster (status|role list|pool list)$/;

/** The code blocks of a page, with continued lines joined. @param headings only of these sections; default: of all */
export function blocksOf(page: string, language: "console" | "sh" | "text", headings?: readonly string[]): string[] {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), "utf8").replaceAll("\\\n", "");
  const sections = headings?.map(
    (heading) =>
      text.split(/^## /m).find((one) => one.startsWith(`${heading}\n`)) ?? assert.fail(`${page} lacks '${heading}'`),
  );
  const blocks = (sections?.join("") ?? text).matchAll(new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``, "g"));
  return [...blocks].map(([, block]) => block!);
}

/**
 * Runs the `console` blocks of a page in order. Each command must succeed, and print the output shown.
 *
 * @param repeats for the queries that a reader would repeat
 */
export async function runExamples(
  page: string,
  shell: Shell,
  headings?: readonly string[],
  repeats = { limitMs: PATIENCE_MS, everyMs: 500 },
): Promise<void> {
  const examples = blocksOf(page, "console", headings).flatMap((block) => block.split(/^(?=\$ |\w+# )/m));
  assert.ok(examples.length > 0, `${page} has no examples`);
  for (const example of examples) {
    const [, host = "", command, shown = ""] = /^(?:\$|(\w+)#) (.+)\n([^]*)/.exec(example) ?? [];
    assert.ok(command !== undefined, `${page}: no prompt in ${example}`);
    const deadlineMs = REPEATABLE.test(command) ? Date.now() + repeats.limitMs : 0;
    for (;;) {
      const { code, stdout, stderr } = await shell(`${command} 2>&1`, host);
      if (code === 0 && matches(shown, stdout)) break;
      assert.ok(Date.now() < deadlineMs, `${page} shows:\n${example}but it exited with ${code}:\n${stdout}${stderr}`);
      await sleep(repeats.everyMs);
    }
  }
}

/** `…` matches any text. Differences in white space are ignored. */
function matches(shown: string, printed: string): boolean {
  const parts = shown.split("…").map((part) => squeezed(part).replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`).test(squeezed(printed));
}

function squeezed(text: string): string {
  return text.trim().replace(/\s+/g, " ");
}
