import { existsSync, readFileSync } from "node:fs";
import { registerHooks } from "node:module";

/** Loaded with --import into a service that runs the sources. Plants bugs in its background tasks. */

const FAULT_FILE = "/run/planted-fault";
const PATCHES = [
  [
    "/core/backups/duties.ts",
    /export function backupDuties\([^]*?\): Command\[\] \{/,
    '$& if (backupJobs(state).some(({ name }) => name === "boom")) throw new Error("planted");',
  ],
  ["/controllers/runner.ts", /this\.#controller\.reconcile\(pass\)/, "globalThis.plantedFault() ?? $&"],
  ["/controllers/runner.ts", /HUNG_MS = \w+/, "HUNG_MS = 5_000"],
];

globalThis.plantedFault = () => {
  if (!existsSync(FAULT_FILE)) return null;
  const fault = readFileSync(FAULT_FILE, "utf8").trim();
  if (fault === "throw") throw new Error("thrown");
  if (fault === "reject") return Promise.reject(new Error("rejected"));
  return new Promise((resolve) => {
    const timer = setInterval(() => existsSync(FAULT_FILE) || resolve(clearInterval(timer)), 200);
  });
};

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    for (const [file, before, after] of PATCHES.filter(([end]) => url.endsWith(end))) {
      if (!before.test(String(loaded.source))) throw new Error(`${file} no longer matches ${before}`);
      loaded.source = String(loaded.source).replace(before, after);
    }
    return loaded;
  },
});
