import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { build } from "vitepress";
import type { Plugin } from "vitepress";

/** Builds the documentation site that nodes serve at /docs/: `node scripts/build-site.ts DIRECTORY`. */

const root = dirname(import.meta.dirname);

/** @returns the source files that browsers receive, relative to the clone. @throws Error for a broken link */
export async function buildSite(directory: string): Promise<readonly string[]> {
  const inputs: string[] = [];
  const listInputs: Plugin = {
    name: "list-inputs",
    apply: ({ build: options }) => options?.ssr !== true,
    renderChunk(_code, { modules }) {
      for (const [id, { renderedLength }] of Object.entries(modules))
        if (renderedLength > 0 && id.startsWith("/")) inputs.push(relative(root, id));
    },
  };
  // Several nodes of one clone may build at the same time.
  const cache = join(root, "docs/.vitepress/cache");
  mkdirSync(cache, { recursive: true });
  const temporary = mkdtempSync(join(cache, "build-"));
  try {
    await build(join(root, "docs"), {
      outDir: directory,
      onAfterConfigResolve(config) {
        config.tempDir = temporary;
        config.vite = { ...config.vite, plugins: [listInputs] };
      },
    });
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
  return inputs;
}

if (import.meta.main) await buildSite(process.argv[2] ?? join(root, "dist", "docs"));
