import { execFileSync } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { PROTOCOL_VERSION, releaseOfLevel, version } from "../src/model/version.ts";
import { checkUrl, signingKey, SUMS_FILE, writeRepository } from "./apt-repository.ts";
import type { RepositoryOptions } from "./apt-repository.ts";
import { pack } from "./build-client.ts";
import { SBOM_FILE } from "./bundled-packages.ts";
import { isInHistory } from "./releases.ts";

/**
 * Writes the Debian packages, the npm packages, the SBOM and SHA256SUMS to release/, and makes that a signed apt
 * repository: `npm run release -- [--url URL] [--key ID] [--next-key ID] [--valid-days N]`. It builds a fresh clone of
 * HEAD, so the same commit gives the same packages with the same versions of dpkg and npm.
 */

const root = dirname(import.meta.dirname);
/** Without a web server, each machine gets a copy of the repository. */
const LOCAL_URL = "file:/srv/muster";

/** Exits with a message if the repository could not be made, before minutes are spent on the build. */
function checkedOptions(): RepositoryOptions {
  try {
    const text = { type: "string" } as const;
    const { values } = parseArgs({ options: { url: text, key: text, "next-key": text, "valid-days": text } });
    const { url = LOCAL_URL, key, "next-key": next, "valid-days": days } = values;
    checkUrl(url);
    if (days !== undefined && !/^[1-9]\d{0,3}$/.test(days))
      throw new Error("--valid-days: a whole number from 1 to 9999 is required");
    const nextKey = next === undefined ? undefined : signingKey(next, "--next-key");
    return { url, key: signingKey(key), nextKey, validDays: days === undefined ? undefined : Number(days) };
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`);
    return process.exit(1);
  }
}

function run(cwd: string, program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

if (run(root, "git", "status", "--porcelain", "--untracked-files=no") !== "") {
  process.stderr.write("A release is built from a commit. Commit your changes first, or run: npm run packages\n");
  process.exit(1);
}
const previous = releaseOfLevel(PROTOCOL_VERSION - 1);
if (previous !== undefined && !isInHistory(root, previous)) {
  process.stderr.write(
    `A release must upgrade ${previous.version}, which this clone lacks. Run: git fetch --unshallow\n`,
  );
  process.exit(1);
}
const options = checkedOptions();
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
  pack(clone, output);
  run(clone, "npm", "run", "build:client", "--", "--output", output);
  copyFileSync(join(clone, "dist", SBOM_FILE), join(output, `muster_${version}.cdx.json`));
  writeRepository(output, options);
  rmSync(join(root, "release"), { recursive: true, force: true });
  cpSync(output, join(root, "release"), { recursive: true });
  process.stdout.write(`release/${SUMS_FILE}:\n${readFileSync(join(output, SUMS_FILE), "utf8")}`);
  process.stdout.write(
    `release/ is an apt repository, signed with the key ${options.key}. Copy it to ${options.url}.\n`,
  );
} finally {
  rmSync(temporary, { recursive: true, force: true });
}
