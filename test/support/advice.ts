/**
 * Collects the advice in what commands print during a test file. When its tests have finished, every command in it must
 * pass the real parser, or the file fails. Checking later keeps the parser out of the timing of the tests.
 */

const lines = new Set<string>();

/** Notes "Next:" lines, the line after an error, and the same in JSON. @returns the result that it was given */
export function noteAdvice<Result extends { readonly stdout: string; readonly stderr: string }>(
  result: Result,
): Result {
  for (const printed of [result.stdout, result.stderr]) {
    for (const [, json] of printed.matchAll(/"(?:next|command|accept)": ?("(?:[^"\\\n]|\\.)*")/g))
      lines.add(JSON.parse(json!) as string);
    if (/^[[{]/.test(printed)) continue;
    for (const [line] of printed.matchAll(/\bNext: .*$|(?<=^muster: .*\n).+$/gm)) lines.add(line);
  }
  return result;
}

process.once("beforeExit", () => void check());

async function check(): Promise<void> {
  if (lines.size === 0) return;
  const { commandsIn, problemOf } = await import("./next-lines.ts");
  for (const command of new Set([...lines].flatMap(commandsIn))) {
    const problem = problemOf(command);
    if (problem === null) continue;
    process.stderr.write(`This advice cannot be pasted: ${command}\n  ${problem}\n`);
    process.exitCode = 1;
  }
}
