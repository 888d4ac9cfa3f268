import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, constants } from "node:zlib";
import { build } from "esbuild";
import type { Metafile } from "esbuild";

/**
 * Builds the console: `node scripts/build-console.ts DIRECTORY`. A package contains it with maximum compression; a
 * clone builds it on first request.
 */

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** The console of a node, and that of a host that balances load and is no node. */
const ENTRIES = ["src/console/main.tsx", "src/console/balancing.tsx"];
const QUICK = 4;

/** @param isForGood use maximum compression, which takes seconds. @returns the inputs of each output file */
export async function buildConsole(directory: string, isForGood: boolean): Promise<Metafile> {
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [...ENTRIES, "src/console/elsewhere.ts"],
    outdir: join(directory, "assets"),
    entryNames: "[name]-[hash]",
    chunkNames: "[name]-[hash]",
    assetNames: "[name]-[hash]",
    loader: { ".svg": "file" },
    publicPath: "/assets",
    bundle: true,
    splitting: true,
    minify: true,
    write: false,
    format: "esm",
    platform: "browser",
    target: ["chrome120", "firefox121", "safari17"],
    jsx: "automatic",
    jsxImportSource: "preact",
    legalComments: "none",
    metafile: true,
    logLevel: "warning",
  });
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(join(directory, "assets"), { recursive: true });
  const quality = isForGood ? constants.BROTLI_MAX_QUALITY : QUICK;
  const put = (path: string, contents: Uint8Array): void => {
    writeFileSync(path, contents);
    const params = { [constants.BROTLI_PARAM_QUALITY]: quality };
    writeFileSync(`${path}.br`, brotliCompressSync(contents, { params }));
  };
  const names = outputFiles.map(({ path }) => basename(path));
  for (const { path, contents } of outputFiles)
    // Its address never changes, because its policy does.
    put(basename(path).startsWith("elsewhere-") ? join(directory, "elsewhere.js") : path, contents);
  const named = (start: string, ending: string): string => {
    const name = names.find((one) => one.startsWith(start) && one.endsWith(ending));
    if (name === undefined) throw new Error(`The console has no file ${start}…${ending}`);
    return `/assets/${name}`;
  };
  for (const [document, entry] of [
    ["index.html", "main-"],
    ["balancing.html", "balancing-"],
  ] as const) {
    const script = named(entry, ".js");
    const page = documentWith(script, needed(metafile, script), named(entry, ".css"), named("icon-", ".svg"));
    put(join(directory, document), Buffer.from(page));
  }
  return metafile;
}

/** The static imports of a script, for preloading. */
function needed({ outputs }: Metafile, script: string): readonly string[] {
  const names = new Set<string>();
  const add = (name: string): void => {
    const output = Object.entries(outputs).find(([path]) => basename(path) === name)?.[1];
    for (const { path, kind } of output?.imports ?? []) {
      if (kind !== "import-statement" || names.has(basename(path))) continue;
      names.add(basename(path));
      add(basename(path));
    }
  };
  add(basename(script));
  return [...names];
}

function documentWith(script: string, parts: readonly string[], style: string, icon: string): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Muster</title>
<link rel="icon" href="${icon}">
<link rel="stylesheet" href="${style}">
<script type="module" src="${script}"></script>
${parts.map((part) => `<link rel="modulepreload" href="/assets/${part}">`).join("\n")}
</head>
<body><noscript>The console needs JavaScript. Without it: muster status</noscript></body>
</html>
`;
}

const [, started, directory] = process.argv;
if (started === fileURLToPath(import.meta.url)) await buildConsole(directory ?? join(root, "dist", "console"), false);
