import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import type { Bug } from "./bugs.ts";
import type { Storage } from "./storage.ts";

/** Unless the storage is real, memory-storage.ts takes their place. */
const MOVERS = /\/src\/drivers\/backups\/(guests|guest-snapshots|restore|set-aside|damage)\.ts$/;

/** Call it once, before anything of src/ is imported. @returns what opens an empty storage */
export async function loadStorage(isReal: boolean, bug?: Bug): Promise<() => Storage> {
  const storageUrl = import.meta.resolve(isReal ? "./real-storage.ts" : "./memory-storage.ts");
  registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context);
      return !isReal && MOVERS.test(found.url) ? { ...found, url: storageUrl } : found;
    },
    load(url, context, next) {
      const [loaded, patch] = [next(url, context), bug?.patches[url.replace(/^.*\/src\//, "")]];
      if (patch === undefined) return loaded;
      assert.ok(String(loaded.source).includes(patch[0]), `${url} no longer has: ${patch[0]}`);
      return { ...loaded, source: String(loaded.source).replace(...patch) };
    },
  });
  return (await import(storageUrl)).openStorage;
}
