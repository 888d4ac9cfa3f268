import { registerHooks } from "node:module";

/** Loaded before a node's process (`node --import`): it throws as soon as its first view is active. */
registerHooks({
  load(url, context, nextLoad) {
    const result = nextLoad(url, context);
    if (!url.endsWith("/src/service/service.ts")) return result;
    const source = String(result.source).replace("this.#watch.onView(", 'throw new Error("a planted exception"); $&');
    return { ...result, source };
  },
});
