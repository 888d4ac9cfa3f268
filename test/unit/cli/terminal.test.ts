import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { withoutControlStrings } from "../../../src/cli/terminal-filter.ts";
import { quoteWord } from "../../../src/model/text/quote.ts";

const TITLE = "\u001b]0;title\u0007";

test("a terminal gets no control characters of a name, and a pipe gets the exact name", () => {
  const module = new URL("../../../src/cli/output.ts", import.meta.url);
  const args = ["-e", `import("${module}").then(({ data }) => data(${JSON.stringify(`a${TITLE}\tb`)}))`];
  const atTerminal = ["--quiet", "--command", [process.execPath, ...args].map(quoteWord).join(" "), "/dev/null"];
  assert.equal(execFileSync("script", atTerminal, { encoding: "utf8" }), "a ]0;title \tb\r\n");
  assert.equal(execFileSync(process.execPath, args, { encoding: "utf8" }), `a${TITLE}\tb\n`);
});

test("a guest's console keeps its colours and cursor movements, and loses its control strings", async () => {
  const drawing = "\u001b[2J\u001b[1;31mä\u001b(B\u001b7\r\n\u0007";
  const sent = Buffer.from(`${drawing}${TITLE}a\u001bPquery\u001b\\b`);
  const bytes = [...sent].map((byte) => Buffer.of(byte));
  assert.equal(await text(Readable.from(bytes).pipe(withoutControlStrings())), `${drawing}ab`);
});
