import { execFileSync } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { version } from "../src/model/version.ts";
import { SBOM_FILE } from "./bundled-packages.ts";

/**
 * Writes the Debian packages, the npm package, the SBOM and SHA256SUMS to release/: `npm run release`. It builds a
 * fresh clone of HEAD, so the same commit gives the same bytes with the same versions of dpkg and npm.
 */

const root = dirname(import.meta.dirname);

function run(cwd: string, program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

if (run(root, "git", "status", "--porcelain", "--untracked-files=no") !== "") {
  process.stderr.write("A release is built from a commit. Commit your changes first, or run: npm run build:deb\n");
  process.exit(1);
}
process.umask(0o022);
const temporary = mkdtempSync(join(tmpdir(), "muster-release-"));
const [clone, output] = [join(temporary, "muster"), join(temporary, "release")];
try {
  mkdirSync(output);
  process.stderr.write("Installing the dependencies in a fresh clone…\n");
  run(root, "git", "-c", "advice.detachedHead=false", "clone", "--quiet", ".", clone);
  run(clone, "npm", "ci");
  process.stderr.write(`Building the packages of ${version} (a few minutes)…\n`);
  run(clone, "npm", "run", "build:deb", "--", "--output", output);
  run(clone, "npm", "pack", "--silent", "--pack-destination", output);
  copyFileSync(join(clone, "dist", SBOM_FILE), join(output, `muster_${version}.cdx.json`));
  const sums = run(output, "sha256sum", ...readdirSync(output).sort());
  writeFileSync(join(output, "SHA256SUMS"), sums);
  rmSync(join(root, "release"), { recursive: true, force: true });
  cpSync(output, join(root, "release"), { recursive: true });
  process.stdout.write(`release/SHA256SUMS:\n${sums}`);
} finally {
  rmSync(temporary, { recursive: true, force: true });
}
