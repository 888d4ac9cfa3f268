import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../endtoend/support/sandbox.ts";

/** This working tree as users get it: in a repository, as a clone, or as a source archive. */

export function git(directory: string, ...args: readonly string[]): string {
  return execFileSync("git", ["-C", directory, ...args], { encoding: "utf8", stdio: "pipe", maxBuffer: 2 ** 26 });
}

/** Makes a repository with the history of this one, and a last commit of the working tree. @returns its URL */
export function publishWorkingTree(directory: string): string {
  git(ROOT, "clone", "--quiet", "--no-checkout", ".", directory);
  git(directory, "checkout", "--quiet", "-B", "published", "--no-track");
  git(directory, "rm", "-r", "--quiet", "--force", "--ignore-unmatch", ".");
  for (const file of git(ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
    if (file !== "" && existsSync(join(ROOT, file)))
      cpSync(join(ROOT, file), join(directory, file), { verbatimSymlinks: true });
  git(directory, "add", "--all");
  const author = ["-c", "user.name=Test", "-c", "user.email=test@muster.invalid", "-c", "commit.gpgsign=false"];
  git(directory, ...author, "commit", "--quiet", "--allow-empty", "--no-verify", "--message", "The working tree");
  return `file://${directory}`;
}

export const WITHOUT_HISTORY = {
  "a shallow clone": (url: string, directory: string): void => void git(ROOT, "clone", "--depth=1", url, directory),
  "a source archive": (url: string, directory: string): void => {
    mkdirSync(directory);
    const input = execFileSync("git", ["-C", new URL(url).pathname, "archive", "HEAD"], { maxBuffer: 2 ** 30 });
    execFileSync("tar", ["--extract", "--directory", directory], { input });
  },
};

/** Stands in for `npm ci` where that is not the subject. The sources get their own cache. */
export function lendDependencies(directory: string): void {
  const from = join(ROOT, "node_modules");
  mkdirSync(join(directory, "node_modules"));
  for (const name of readdirSync(from))
    if (name !== ".cache") symlinkSync(join(from, name), join(directory, "node_modules", name));
}
