import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { LAST_KNOWN_EXIT_CODE } from "../../src/cli/connect.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { matches } from "./output.ts";

/** Runs a shell command on the host in its prompt, which is empty for the prompt `$`. */
export type Shell = (
  command: string,
  host: string,
) => Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;

/** Queries that a reader would repeat while the cluster settles. All other commands must succeed the first time. */
const REPEATABLE = /^curl |^journalctl |muster (status|why|what-if|events|audit|role log|[\w -]+ (list|show|status))\b/;
/** In place of a command's output, this line is replaced by what the next run prints. */
const TO_RECORD = "(record)\n";
/** Before a query is recorded, the cluster gets this time to settle. */
const SETTLED_MS = 3_000;

const fileOf = (page: string): URL => new URL(`../../${page}`, import.meta.url);
const joined = (text: string): string => text.replaceAll(/ *\\\n */g, " ");

function rawBlocksOf(page: string, language: string, headings?: readonly string[]): string[] {
  const text = readFileSync(fileOf(page), "utf8");
  const sections = headings?.map(
    (heading) =>
      text.split(/^## /m).find((one) => one.startsWith(`${heading}\n`)) ?? assert.fail(`${page} lacks '${heading}'`),
  );
  const blocks = (sections?.join("") ?? text).matchAll(new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``, "g"));
  return [...blocks].map(([, block]) => block!);
}

/** The code blocks of a page, with continued lines joined. @param headings only of these sections; default: of all */
export function blocksOf(page: string, language: "console" | "sh" | "text", headings?: readonly string[]): string[] {
  return rawBlocksOf(page, language, headings).map(joined);
}

/**
 * Runs the `console` blocks of a page in order. Each command must succeed, and print the output shown. With
 * UPDATE_GOLDEN=1, the output of each command that shows `(record)` is written to the page.
 *
 * @param options `limitMs` and `everyMs` for the queries that a reader would repeat; `except` is a command to leave
 *   out; `onDifference` is called for a change that has succeeded with another output, and throws by default
 */
export async function runExamples(
  page: string,
  shell: Shell,
  headings?: readonly string[],
  { limitMs = PATIENCE_MS, everyMs = 500, except = "", onDifference = (text: string): void => assert.fail(text) } = {},
): Promise<void> {
  const examples = rawBlocksOf(page, "console", headings).flatMap((block) => block.split(/^(?=\$ |\w+# )/m));
  assert.ok(examples.length > 0, `${page} has no examples`);
  for (const example of examples) {
    const [, host = "", command, shown = ""] = /^(?:\$|(\w+)#) (.+)\n([^]*)/.exec(joined(example)) ?? [];
    assert.ok(command !== undefined, `${page}: no prompt in ${example}`);
    if (command === except) continue;
    const isRecorded = shown === TO_RECORD && process.env["UPDATE_GOLDEN"] === "1";
    if (isRecorded && REPEATABLE.test(command)) await sleep(SETTLED_MS);
    const deadlineMs = REPEATABLE.test(command) ? Date.now() + limitMs : 0;
    for (;;) {
      const { code, stdout, stderr } = await shell(`${command} 2>&1`, host);
      // A node without quorum answers too, and its first line reports that.
      const hasAnswered = code === 0 || code === LAST_KNOWN_EXIT_CODE;
      if (hasAnswered && isRecorded) record(page, example, stdout);
      if (hasAnswered && (isRecorded || matches(shown, stdout))) break;
      const difference = `${page} shows:\n${example}but it exited with ${code}:\n${stdout}${stderr}`;
      if (code === 0 && !REPEATABLE.test(command)) {
        onDifference(difference);
        break;
      }
      assert.ok(Date.now() < deadlineMs, difference);
      await sleep(everyMs);
    }
  }
}

/** Earlier examples with the same command have been recorded, so the first one that is left is this one. */
function record(page: string, example: string, printed: string): void {
  const lines = printed.trimEnd().replaceAll(/ +$/gm, "");
  const recorded = example.slice(0, -TO_RECORD.length) + (lines === "" ? "" : `${lines}\n`);
  const text = readFileSync(fileOf(page), "utf8");
  writeFileSync(
    fileOf(page),
    text.replace(example, () => recorded),
  );
}
