import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { collect } from "../../src/lab/commands.ts";
import { prepareKit } from "../../src/lab/kernel/kit.ts";
import { withKernel } from "../support/kernel.ts";
import type { WithKernelOptions } from "../support/kernel.ts";
import { IS_SAMPLE } from "../support/sample.ts";

const LIMIT_MS = 1_800_000;
const BUNDLE = "/tmp/tests.mjs";

/** Options of a test that takes too long where QEMU emulates the host. CI skips it there; a full run does not. */
export async function slowInQemu(): Promise<{ readonly skip: string | false }> {
  const isEmulated = IS_SAMPLE && (await prepareKit()).qemu !== undefined;
  return { skip: isEmulated && "user-mode Linux does not boot here, and QEMU is too slow for CI" };
}

/**
 * Runs a file of `in-kernel/` with the tests that it declares, in a host with its own kernel. Its output is passed on,
 * including the marker of a safety violation. STORAGE_TESTS chooses tests by a pattern.
 *
 * @param sample matches the names of the tests that CI runs; default: all
 */
export async function runInKernel(
  file: string,
  { environment = {}, ...options }: WithKernelOptions & { readonly environment?: Readonly<Record<string, string>> },
  sample?: RegExp,
): Promise<void> {
  // In user-mode Linux, a Node process that has loaded its type stripper takes three times as long to fork.
  const entryPoints = [fileURLToPath(new URL(`in-kernel/${file}`, import.meta.url))];
  // A native module cannot be bundled. The host sees it at its usual path.
  const koffi = fileURLToPath(import.meta.resolve("koffi"));
  const native = { alias: { koffi }, external: [koffi] };
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    write: false,
    platform: "node",
    format: "esm",
    ...native,
  });
  const pattern = process.env["STORAGE_TESTS"] ?? (IS_SAMPLE ? sample?.source : undefined);
  const args = [
    "--test-reporter=spec",
    "--test-force-exit",
    ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`]),
  ];
  await withKernel(options, async (host) => {
    await host.run(["sh", "-c", `cat > ${BUNDLE}`], { input: outputFiles[0]!.text });
    const env = ["env", ...Object.entries(environment).map(([name, value]) => `${name}=${value}`)];
    const child = host.spawn([...env, process.execPath, ...args, BUNDLE], {
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    });
    // At once, so that the runner sees progress and a hang leaves the earlier results.
    child.stdout!.pipe(process.stdout, { end: false });
    const { code, stdout, stderr } = await collect(child, { timeoutMs: LIMIT_MS });
    process.stdout.write(stderr);
    assert.equal(code, 0, `tests of ${file} failed`);
    assert.match(stdout, /pass [1-9]/);
  });
}
