import type { Plugin } from "esbuild";

/**
 * Replaces imports in the `lib/` directory of packages with an empty module. These are private details of the packages,
 * which an update can change without notice.
 *
 * @param unused the imports to replace, by package
 * @returns the plugin, and `check`, to call after all builds; it throws an Error that names entries that never matched
 */
export function withoutUnused(unused: Readonly<Record<string, readonly string[]>>): {
  readonly plugin: Plugin;
  check(): void;
} {
  const entry = (name: string, path: string): string => `${name} does not import ${path}`;
  const unmatched = new Set(Object.entries(unused).flatMap(([name, paths]) => paths.map((path) => entry(name, path))));
  return {
    plugin: {
      name: "without unused",
      setup(context) {
        context.onResolve({ filter: /.*/ }, ({ importer, path }) => {
          const name = /\/node_modules\/([^/]+)\/lib\//.exec(importer)?.[1] ?? "";
          if (!unused[name]?.includes(path)) return null;
          unmatched.delete(entry(name, path));
          return { path: "none", namespace: "unused" };
        });
        context.onLoad({ filter: /.*/, namespace: "unused" }, () => ({ contents: "module.exports = {};" }));
      },
    },
    check() {
      if (unmatched.size > 0) throw new Error(`Update UNUSED in scripts/build.ts: ${[...unmatched].join("; ")}`);
    },
  };
}
