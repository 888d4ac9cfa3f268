import { registerHooks } from "node:module";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

/**
 * Runs test files one after the other in this process: `node scripts/testing/one-process.ts FILE…`. Most files take
 * longer to load the sources than to run their tests, so they share that work.
 *
 * Each file is a suite of its own, so its hooks apply only to its tests. It is loaded when the previous one has
 * finished, with its own instances of the test helpers, and the environment is restored in between.
 * `--test-isolation=none` does none of this.
 */

const environment = { ...process.env };
let current: string | null = null;

const TESTS = new URL("../../test/", import.meta.url).href;

// A helper may start a server and register a hook when it is loaded. Those in test/support do not.
registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const { url } = resolved;
    const isHelper = url.startsWith(TESTS) && !url.startsWith(`${TESTS}support/`) && /(?<!\.test)\.ts$/.test(url);
    return isHelper ? { ...resolved, url: `${url}?for=${current}` } : resolved;
  },
});

process.on("exit", () => {
  if (current === null) return;
  process.stderr.write(`The process exited during ${current}, so the later files did not run.\n`);
  process.exitCode = 1;
});

for (const file of process.argv.slice(2)) {
  current = file;
  const before = process.cpuUsage();
  describe(file, () => import(pathToFileURL(file).href));
  // The promise of a suite resolves at once. That of a test waits for everything before it.
  await test("clean up", async (context) => {
    for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
    Object.assign(process.env, environment);
    const { user, system } = process.cpuUsage(before);
    context.diagnostic(`${((user + system) / 1e6).toFixed(1)} s of processor time without children: ${file}`);
    // Files that only compute would otherwise never let the reporters write.
    await sleep(1);
  });
}
current = null;
