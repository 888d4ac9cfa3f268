import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { globSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isInstalled } from "../src/platform/run.ts";
import { pack, packClient } from "./build-client.ts";

/**
 * `npm run packages`: builds the Debian packages into muster-packages/, with a script that installs them, and the npm
 * packages. It needs neither a key nor a web server. For a signed repository, see release.ts.
 */

const root = dirname(import.meta.dirname);
const DIRECTORY = "muster-packages";

/** Adds apt's index, the script `install` and the checksums to a directory with the packages of one version. */
export function writeInstaller(directory: string): void {
  const sha256 = (content: Buffer): string => createHash("sha256").update(content).digest("hex");
  const read = (file: string): Buffer => readFileSync(join(directory, file));
  // apt-ftparchive would do the same, but a plain Debian does not have it.
  const entries = globSync("*.deb", { cwd: directory })
    .sort()
    .map((file) => {
      const control = execFileSync("dpkg-deb", ["--field", join(directory, file)], { encoding: "utf8" });
      const content = read(file);
      return `${control}Filename: ./${file}\nSize: ${content.length}\nSHA256: ${sha256(content)}\n`;
    });
  writeFileSync(join(directory, "Packages"), entries.join("\n"));
  const [, version, architecture] = globSync("muster_*.deb", { cwd: directory })[0]!.split(/_|\.deb$/);
  const script = readFileSync(join(root, "packaging/debian/install"), "utf8")
    .replaceAll("@VERSION@", version!)
    .replaceAll("@ARCHITECTURE@", architecture!);
  writeFileSync(join(directory, "install"), script, { mode: 0o755 });
  const sums = readdirSync(directory).map((file) => `${sha256(read(file))}  ${file}\n`);
  writeFileSync(join(directory, "SHA256SUMS"), sums.join(""));
}

if (import.meta.main) {
  if (!isInstalled("dpkg-deb")) {
    process.stderr.write("The packages are built with dpkg-deb, which this machine lacks. Build them on Debian.\n");
    process.exit(1);
  }
  const directory = join(root, DIRECTORY);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  process.stderr.write("Building Muster and its packages (about two minutes)…\n");
  // These packages are copied to a few machines, so the time of the build matters more than their size.
  const args = [join(root, "scripts/build-deb.ts"), "--compression", "gzip", "--output", DIRECTORY];
  execFileSync(process.execPath, args, { cwd: root, stdio: "inherit" });
  for (const file of [pack(root, directory), await packClient(directory)])
    process.stdout.write(`${DIRECTORY}/${basename(file)}: ${(statSync(file).size / 1_000_000).toFixed(1)} MB\n`);
  writeInstaller(directory);
  process.stdout.write(`Copy ${DIRECTORY}/ to each machine, and run there as root: ${DIRECTORY}/install\n`);
}
