import { registerHooks } from "node:module";

/** Loaded before a node's process (`node --import`): a build with the same protocol version and one word changed. */
registerHooks({
  load(url, context, nextLoad) {
    const result = nextLoad(url, context);
    if (url.endsWith("/src/model/version.ts"))
      return { ...result, source: String(result.source).replace('"source"', '"other"') };
    if (!url.includes("/src/core/")) return result;
    return { ...result, source: String(result.source).replaceAll(" is online on ", " is now online on ") };
  },
});
