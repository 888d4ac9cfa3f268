import { execFileSync } from "node:child_process";
import { lstatSync, readFileSync } from "node:fs";
import { shellFindings } from "./shell/check.ts";

/** `node scripts/check-shell.ts`: ShellCheck reads every shell script of the repository, also those in strings. */

const listing = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], { encoding: "utf8" });
const files = listing
  .split("\n")
  .filter((file) => /\.(?:ts|sh)$|(?:^|\/)[^./]+$/.test(file) && lstatSync(file, { throwIfNoEntry: false })?.isFile());
const { count, findings } = shellFindings(new Map(files.map((file) => [file, readFileSync(file, "utf8")])));
for (const finding of findings) process.stdout.write(`${finding}\n`);
process.stdout.write(`shell: ${findings.length} findings in ${count} scripts\n`);
process.exitCode = findings.length === 0 ? 0 : 1;
