import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";

/** Earlier releases, from `releases.json` and the history of the repository (docs/development.md, "Releases"). */

export interface RecordedRelease {
  readonly version: string;
  /** Its `PROTOCOL_VERSION`. */
  readonly level: number;
  readonly commit: string;
}

/** The oldest first. */
export function recordedReleases(root: string): readonly RecordedRelease[] {
  return JSON.parse(readFileSync(join(root, "releases.json"), "utf8")) as RecordedRelease[];
}

/** Writes the sources of a release to a directory. They use the packages that are installed in `root`. */
export function checkOut(root: string, { version, commit }: RecordedRelease, directory: string): void {
  mkdirSync(directory, { recursive: true });
  let archive: Buffer;
  try {
    archive = execFileSync("git", ["-C", root, "archive", commit], { maxBuffer: 2 ** 30 });
  } catch (error) {
    const problem = `release ${version} (commit ${commit}) is not in this clone. Run: git fetch --unshallow`;
    throw new Error(problem, { cause: error });
  }
  execFileSync("tar", ["--extract", "--directory", directory], { input: archive });
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
}

/**
 * Bundles the core of the release whose sources are in `directory`.
 *
 * @throws Error if it is not of `level`, or would use another version of a library than it was released with
 */
export async function bundleCore(directory: string, level: number, outfile: string): Promise<void> {
  if (!readFileSync(join(directory, "src/model/version.ts"), "utf8").includes(`PROTOCOL_VERSION = ${level};`))
    throw new Error(`the previous release must have PROTOCOL_VERSION = ${level}. Check releases.json`);
  const { metafile } = await build({
    absWorkingDir: directory,
    // Its folder differs between releases.
    entryPoints: globSync("src/**/frozen-core.ts", { cwd: directory }),
    outfile,
    bundle: true,
    platform: "node",
    target: "node24",
    format: "cjs",
    minify: true,
    lineLimit: 200,
    legalComments: "none",
    preserveSymlinks: true,
    metafile: true,
    logLevel: "warning",
  });
  const read = (file: string): unknown => JSON.parse(readFileSync(join(directory, file), "utf8"));
  const { packages } = read("package-lock.json") as { packages: Record<string, { version: string } | undefined> };
  const places = Object.keys(metafile.inputs).flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
  for (const place of new Set(places)) {
    const [installed, locked] = [(read(`${place}/package.json`) as { version: string }).version, packages[place]];
    if (installed !== locked?.version)
      throw new Error(
        `the previous release's core needs ${place} ${locked?.version}, and ${installed} is installed. It could ` +
          "decide differently. Update this library only in a release that keeps the protocol version",
      );
  }
}
