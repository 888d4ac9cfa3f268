import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../src/model/version.ts";
import { OpenConsole } from "./open-console.ts";
import { runStory } from "./story.ts";

/**
 * Each story is a directory TOPIC/NN-name with README.md, story.txt and golden.txt. UPDATE_GOLDEN=1 writes the golden
 * logs again.
 */
const directory = import.meta.dirname;
const stories = directoriesIn(directory).flatMap((topic) =>
  directoriesIn(join(directory, topic)).map((name) => `${topic}/${name}`),
);

function directoriesIn(path: string): string[] {
  return readdirSync(path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name)
    .sort();
}

const isUpdating = process.env["UPDATE_GOLDEN"] === "1";
/** Digest of each story's decisions, by its name and a digest of its inputs: an edited story counts as a new one. */
const decided = new Map<string, string>();

for (const story of stories) {
  test(`story ${story}`, () => {
    const text = readFileSync(join(directory, story, "story.txt"), "utf8");
    const watcher = new OpenConsole();
    const { log, decisions } = runStory(text, (state) => watcher.follow(state));
    decided.set(`${story}@${hash("sha256", text.replaceAll(/^#.*\n/gm, "")).slice(0, 8)}`, decisions);
    const golden = join(directory, story, "golden.txt");
    if (isUpdating) writeFileSync(golden, log);
    assert.equal(log, existsSync(golden) ? readFileSync(golden, "utf8") : "");
    assert.deepEqual(watcher.stale, []);
  });
}

test(`the decisions are those recorded for protocol version ${PROTOCOL_VERSION}`, () => {
  const name = `test/recorded/protocol-${PROTOCOL_VERSION}.txt`;
  const file = join(directory, "../..", name);
  const lines = existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
  const recorded = new Map(lines.map((line) => line.split(" ") as [string, string]));
  const changed = [...decided].filter(([key, digest]) => (recorded.get(key) ?? digest) !== digest);
  assert.ok(
    changed.length === 0,
    `The state hash changed in ${changed.length} stories, such as ${changed[0]?.[0]}. Nodes of this build would ` +
      "leave a cluster of the last one: raise PROTOCOL_VERSION in src/model/version.ts, unless it was already raised " +
      `since the last release. Then run: rm ${name}; UPDATE_GOLDEN=1 node --test test/stories/stories.test.ts`,
  );
  if (isUpdating && decided.size === stories.length)
    return writeFileSync(file, [...decided].map((line) => `${line.join(" ")}\n`).join(""));
  const missing = [...decided.keys()].filter((key) => !recorded.has(key));
  assert.deepEqual(missing, [], `${name} lacks stories. Run: UPDATE_GOLDEN=1 node --test test/stories/stories.test.ts`);
});

test("every story is listed in README.md", () => {
  const listed = readFileSync(join(directory, "README.md"), "utf8");
  for (const story of stories) {
    assert.ok(listed.includes(`- \`${story}\`:`), `${story} is missing in test/stories/README.md`);
    assert.ok(existsSync(join(directory, story, "README.md")), `${story} has no README.md`);
  }
  assert.ok(stories.length >= 120);
});
