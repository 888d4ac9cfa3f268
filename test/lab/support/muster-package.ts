import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const CACHE = join(ROOT, ".lab-cache");
/** A change in one of these gives another package. */
const INPUTS = ["src", "bin", "packaging", "scripts/*.ts", "package.json", "package-lock.json"];
const OTHER_FILES = ["scripts", "docs", "*.md", "LICENSE", "*.json"];

/**
 * Muster's Debian package, uncompressed, from the working tree. It is kept until the sources change.
 *
 * @returns its path
 */
export async function musterPackage(): Promise<string> {
  const file = join(CACHE, `muster-${digest()}.deb`);
  if (existsSync(file)) return file;
  // The build replaces dist/, which other tests may be running: so it gets a copy of the tree.
  const copy = mkdtempSync(join(tmpdir(), "muster-package-"));
  try {
    for (const path of globSync([...INPUTS, ...OTHER_FILES], { cwd: ROOT }))
      cpSync(join(ROOT, path), join(copy, path), { recursive: true });
    for (const name of ["node_modules", ".git"].filter((one) => existsSync(join(ROOT, one))))
      symlinkSync(realpathSync(join(ROOT, name)), join(copy, name));
    shortenBuild(copy);
    await promisify(execFile)(process.execPath, [join(copy, "scripts", "build-deb.ts"), "--compression", "none"], {
      env: { ...process.env, SOURCE_DATE_EPOCH: String(Math.floor(Date.now() / 1_000)) },
    });
    for (const old of globSync(join(CACHE, "muster-*.deb"))) if (old !== file) rmSync(old, { force: true });
    mkdirSync(CACHE, { recursive: true });
    const partial = join(CACHE, `partial-${process.pid}.deb`);
    cpSync(globSync(join(copy, "muster_*.deb"))[0]!, partial);
    renameSync(partial, file);
    return file;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** Most of a build is the compiler, which only makes type declarations. The package has none. */
function shortenBuild(copy: string): void {
  if (process.env["MUSTER_BUILT"] !== undefined) {
    cpSync(join(ROOT, "dist"), join(copy, "dist"), { recursive: true });
    writeFileSync(join(copy, "scripts", "build.ts"), "");
    return;
  }
  const { exports } = JSON.parse(readFileSync(join(copy, "package.json"), "utf8")) as { readonly exports: unknown };
  const files = [...JSON.stringify(exports).matchAll(/dist\/(src\/[^"]+)\.d\.ts/g)].map(([, path]) => `${path}.ts`);
  for (const file of files) {
    mkdirSync(join(copy, "empty", file, ".."), { recursive: true });
    writeFileSync(join(copy, "empty", file), "");
  }
  const compilerOptions = { declaration: true, emitDeclarationOnly: true, noCheck: true, types: [] };
  const project = { compilerOptions: { ...compilerOptions, rootDir: "empty", outDir: "dist" }, include: ["empty"] };
  writeFileSync(join(copy, "tsconfig.build.json"), JSON.stringify(project));
}

function digest(): string {
  const hash = createHash("sha256");
  const patterns = INPUTS.flatMap((input) => [input, `${input}/**`]);
  for (const path of globSync(patterns, { cwd: ROOT }).sort())
    if (statSync(join(ROOT, path)).isFile()) hash.update(`${path}\0`).update(readFileSync(join(ROOT, path)));
  return hash.digest("hex").slice(0, 12);
}
