import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { build } from "esbuild";
import own from "../package.json" with { type: "json" };
import { librariesOf, NOTICES_FILE, noticesOf } from "./bundled-packages.ts";
import { emitDeclarations } from "./declarations.ts";

/**
 * `npm run build:client -- [--output DIRECTORY]`: the npm package `muster-client`, for programs that only talk to a
 * cluster. It has two of the exports of the whole package, and no dependencies.
 */

const root = dirname(import.meta.dirname);
const EXPORTS = ["automation", "client"] as const;
const NAME = "muster-client";

const README = `# ${NAME}

The client and the automation objects of Muster, for programs that talk to a cluster. Install it under the name of the
whole package, so that the imports in Muster's documentation work unchanged:

\`\`\`sh
npm install ${own.name}@file:${NAME}-${own.version}.tgz
\`\`\`

\`\`\`js
import { Cluster } from "${own.name}/automation";
import { ClusterClient } from "${own.name}/client";
\`\`\`

Each node serves the documentation at \`/docs/\`: see "Script a cluster with Python or JavaScript".
`;

/** Packs a directory as it is, without building it. @returns the file */
export function pack(directory: string, output: string): string {
  const args = ["pack", "--silent", "--ignore-scripts", "--pack-destination", resolve(output)];
  return join(output, execFileSync("npm", args, { cwd: directory, encoding: "utf8" }).trim());
}

/** @returns the file */
export async function packClient(output: string): Promise<string> {
  const stage = mkdtempSync(join(tmpdir(), "muster-client-"));
  const entries = EXPORTS.map((name) => `${name}/index`);
  try {
    const { metafile } = await build({
      absWorkingDir: root,
      entryPoints: entries.map((entry) => `src/${entry}.ts`),
      outdir: join(stage, "dist"),
      outbase: ".",
      chunkNames: "src/parts/[hash]",
      bundle: true,
      // Both exports must throw the same class of error.
      splitting: true,
      format: "esm",
      platform: "node",
      target: `node${own.engines.node.replace(">=", "")}`,
      legalComments: "none",
      metafile: true,
      logLevel: "warning",
    });
    writeFileSync(join(stage, NOTICES_FILE), noticesOf(root, librariesOf(root, Object.keys(metafile.inputs))));
    emitDeclarations(root, entries, join(stage, "dist"));
    cpSync(join(root, "LICENSE"), join(stage, "LICENSE"));
    writeFileSync(join(stage, "README.md"), README);
    const { version, license, type, engines } = own;
    const description = "The client and the automation objects of Muster, for programs that talk to a cluster.";
    const exports = Object.fromEntries(EXPORTS.map((name) => [`./${name}`, own.exports[`./${name}`]]));
    const manifest = { name: NAME, version, description, license, type, exports, engines };
    writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
    mkdirSync(output, { recursive: true });
    return pack(stage, output);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { output: { type: "string", default: "." } } });
  process.stdout.write(`${await packClient(values.output)}\n`);
}
