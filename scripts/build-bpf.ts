import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Compiles the BPF programs: `node scripts/build-bpf.ts`. The objects are committed and packaged, so an installation
 * needs no compiler. `--check` recompiles and compares the bytes; with another compiler it reports which one built
 * them. Needs clang, llvm, libbpf-dev and the kernel's user-space headers.
 */

const COMPILER = "14";
const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** Sources; the object of each lies beside it. */
const PROGRAMS = ["src/nlb/filter/xdp/nlb.bpf.c", "src/platform/network/connections/list.bpf.c"];
const directory = mkdtempSync(join(tmpdir(), "muster-bpf-"));

try {
  for (const program of PROGRAMS) make(join(root, program));
} finally {
  rmSync(directory, { recursive: true, force: true });
}

function make(source: string): void {
  const sources = dirname(source);
  const object = source.replace(/c$/, "o");
  const made = join(directory, "made.bpf.o");
  const architecture = run(sources, "clang", ["-print-multiarch"]).trim();
  // The object contains file names for the verifier. Keep the build directory out of them.
  run(sources, "clang", [
    "-O2",
    "-g",
    "-Wall",
    "-Wextra",
    "-Werror",
    "-target",
    "bpf",
    "-mcpu=v3",
    `-fdebug-prefix-map=${sources}=.`,
    `-I/usr/include/${architecture}`,
    "-c",
    basename(source),
    "-o",
    made,
  ]);
  run(sources, "llvm-strip", ["-g", made]);
  if (!process.argv.includes("--check")) {
    copyFileSync(made, object);
    process.stdout.write(`${object}: ${readFileSync(object).length} bytes\n`);
  } else if (readFileSync(made).equals(readFileSync(object))) {
    process.stdout.write(`${basename(object)} is what its sources make\n`);
  } else {
    const version = /version (\d+)/.exec(run(sources, "clang", ["--version"]))?.[1] ?? "unknown";
    const hint =
      version === COMPILER
        ? "Rebuild it: node scripts/build-bpf.ts"
        : `It was made with clang ${COMPILER}, and this is clang ${version}.`;
    process.stderr.write(`${basename(object)} is not what its sources make. ${hint}\n`);
    process.exitCode = 1;
  }
}

/** @returns what it printed @throws Error with its words */
function run(cwd: string, program: string, args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    cwd,
    encoding: "utf8",
    timeout: 120_000,
    killSignal: "SIGKILL",
  });
  if (error !== undefined) throw new Error(`${program}: ${error.message}. Debian packages: clang llvm libbpf-dev`);
  if (status !== 0) throw new Error(`${program} exited with ${status}: ${stderr}`);
  return stdout;
}
