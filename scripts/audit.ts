import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { SBOM_FILE, advisoriesOf } from "./bundled-packages.ts";
import type { AuditReport, Sbom } from "./bundled-packages.ts";

/**
 * Lists the security advisories for the packages that ship: `npm run audit`. `npm audit --omit=dev` misses the bundled
 * ones, which are devDependencies. Exit code 0: none; 1: some; 2: the registry gave no report.
 */

const LIMIT_MS = 120_000;

const root = dirname(import.meta.dirname);
const sbom = JSON.parse(readFileSync(join(root, "dist", SBOM_FILE), "utf8")) as Sbom;
const { stdout, stderr, error } = spawnSync("npm", ["audit", "--json", "--include=dev"], {
  cwd: root,
  encoding: "utf8",
  timeout: LIMIT_MS,
});
const report = (error === undefined && stdout.startsWith("{") ? JSON.parse(stdout) : {}) as Partial<AuditReport>;
if (report.vulnerabilities === undefined) {
  process.stderr.write(`Nothing was checked, because npm audit failed: ${error?.message ?? stderr.trim()}\n`);
  process.exit(2);
}
const advisories = advisoriesOf(sbom, { vulnerabilities: report.vulnerabilities });
for (const line of advisories) process.stdout.write(`${line}\n`);
process.stdout.write(`${sbom.components.length} packages checked, ${advisories.length} advisories.\n`);
process.exitCode = advisories.length === 0 ? 0 : 1;
