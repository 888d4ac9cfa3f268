import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { bannedWordsIn } from "./words/banned.ts";
import { bannedInName } from "./words/names.ts";
import { passagesOf } from "./words/prose.ts";

/**
 * Keeps the banned words of docs/style.md out of pages, messages, comments, test titles, identifiers and the paths of
 * source files: `node scripts/check-words.ts [PATH…]`. Other strings in tests are exempt, because they quote other
 * programs and earlier releases.
 */

/** They list the words. */
const EXEMPT = new Set(["docs/style.md", "scripts/words/banned.ts", "scripts/words/names.ts"]);

const listing = ["ls-files", "--cached", "--others", "--exclude-standard", "--", ...process.argv.slice(2)];
const files = execFileSync("git", listing, { encoding: "utf8" }).split("\n");
let count = 0;
for (const file of files.filter((one) => existsSync(one) && !EXEMPT.has(one))) {
  const text = readFileSync(file, "utf8");
  const passages = passagesOf(file, text).filter(({ kind }) => kind !== "message" || !file.startsWith("test/"));
  const inPath = /\.(?:tsx?|m?js|py|sh|c|h)$/.test(file) ? bannedInName(file, file) : [];
  const inText = passages.flatMap((passage) => bannedWordsIn(file, text, passage));
  for (const { word, instead, at } of [...inPath.map((one) => ({ ...one, at: 0 })), ...inText]) {
    process.stdout.write(`${file}:${text.slice(0, at).split("\n").length}: "${word}": write ${instead}\n`);
    count += 1;
  }
}
process.stdout.write(count === 0 ? "words: none is banned\n" : `words: ${count} banned. See docs/style.md\n`);
process.exitCode = count === 0 ? 0 : 1;
