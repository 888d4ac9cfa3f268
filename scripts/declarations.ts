import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/**
 * Writes the type declarations that entry points need to a directory. The others are not public.
 *
 * @param entries below `src/`, without an extension
 */
export function emitDeclarations(root: string, entries: readonly string[], directory: string): void {
  const all = mkdtempSync(join(tmpdir(), "muster-types-"));
  try {
    // The compiler's errors go to stderr, because stdout is the result of `npm pack`.
    execFileSync(join(root, "node_modules/.bin/tsc"), ["--project", "tsconfig.build.json", "--outDir", all], {
      cwd: root,
      stdio: ["ignore", process.stderr.fd, "inherit"],
    });
    const files = new Set(entries.map((entry) => join("src", `${entry}.d.ts`)));
    // The loop also visits the files that it adds.
    for (const file of files) {
      cpSync(join(all, file), join(directory, file));
      const imports = readFileSync(join(all, file), "utf8").matchAll(/(?:from|import\()\s*"(\.[^"]+)\.[jt]s"/g);
      for (const [, target] of imports) files.add(join(dirname(file), `${target}.d.ts`));
    }
  } finally {
    rmSync(all, { recursive: true, force: true });
  }
}
