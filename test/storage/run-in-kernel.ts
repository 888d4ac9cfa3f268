import assert from "node:assert/strict";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { collect } from "../../src/lab/commands.ts";
import { prepareKit } from "../../src/lab/kernel/kit.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import { OUTSIDE } from "../../src/lab/whole/image.ts";
import { programs as PROGRAMS, programUrl } from "../../src/platform/programs.ts";
import { withKernel } from "../support/kernel.ts";
import type { WithKernelOptions } from "../support/kernel.ts";
import { IS_SAMPLE } from "../support/sample.ts";

const LIMIT_MS = 1_800_000;
/** It has the layout of a build, so that `programPath` works. */
const BUNDLES = "/tmp/bundles";
const BUNDLE = `${BUNDLES}/tests/tests.mjs`;

export interface InKernelOptions extends WithKernelOptions {
  readonly environment?: Readonly<Record<string, string>>;
  /** Those of Muster's own programs that the tested code starts. */
  readonly programs?: readonly (keyof typeof PROGRAMS)[];
}

/** Options of a test that takes too long where QEMU emulates the host. CI skips it there; a full run does not. */
export async function slowInQemu(): Promise<{ readonly skip: string | false }> {
  const isEmulated = IS_SAMPLE && (await prepareKit()).qemu !== undefined;
  return { skip: isEmulated && "user-mode Linux does not boot here, and QEMU is too slow for CI" };
}

/**
 * Runs a file of `in-kernel/`, or at a URL, with its tests, in a host with its own kernel. Its output is passed on,
 * including the marker of a safety violation. STORAGE_TESTS chooses tests by a pattern.
 *
 * @param sample matches the names of the tests that CI runs; default: all
 */
export function runInKernel(file: string, options: InKernelOptions, sample?: RegExp): Promise<void> {
  const { environment, programs, ...kernel } = options;
  return withKernel(kernel, (host) => runInHost(host, file, { environment, programs }, sample));
}

/** As {@link runInKernel}, in a host that exists. */
export async function runInHost(
  host: LabHost,
  file: string,
  { environment = {}, programs = [] }: Pick<InKernelOptions, "environment" | "programs">,
  sample?: RegExp,
): Promise<void> {
  const pattern = process.env["STORAGE_TESTS"] ?? (IS_SAMPLE ? sample?.source : undefined);
  const args = [
    "--test-reporter=spec",
    "--test-force-exit",
    ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`]),
  ];
  const store = async (source: URL, path: string) =>
    host.run(["sh", "-c", `mkdir -p ${dirname(path)}; cat > ${path}`], { input: await bundle(source) });
  await store(new URL(file, new URL("in-kernel/", import.meta.url)), BUNDLE);
  for (const name of programs) await store(programUrl(name), `${BUNDLES}/${PROGRAMS[name]}.js`);
  const env = ["env", ...Object.entries(environment).map(([name, value]) => `${name}=${value}`)];
  const node = (host.isWhole ? OUTSIDE : "") + process.execPath;
  const child = host.spawn([...env, node, ...args, BUNDLE], {
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  // At once, so that the runner sees progress and a hang leaves the earlier results.
  child.stdout!.pipe(process.stdout, { end: false });
  const { code, stdout, stderr } = await collect(child, { timeoutMs: LIMIT_MS });
  process.stdout.write(stderr);
  assert.equal(code, 0, `tests of ${file} failed`);
  assert.match(stdout, /pass [1-9]/);
}

/** In user-mode Linux, a Node process that has loaded its type stripper takes three times as long to fork. */
async function bundle(source: URL): Promise<string> {
  const entryPoints = [fileURLToPath(source)];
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
  return outputFiles[0]!.text;
}
