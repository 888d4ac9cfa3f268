import assert from "node:assert/strict";
import { test } from "node:test";
import { shellFindings } from "../../scripts/shell/check.ts";

/** @returns file, line and code of each finding */
function findingsIn(files: Record<string, string>): string[] {
  return shellFindings(new Map(Object.entries(files))).findings.map((line) => /^\S+ SC\d+/.exec(line)![0]);
}

const lines = (...all: string[]): string => all.join("\n");

test("an unquoted variable is found wherever a shipped script is written", () => {
  const files = {
    "src/array.ts": '\nrun(["sh", "-ec", "rm $1", "sh", path]);',
    "src/spawned.ts": 'const SCRIPT = "rm " + "$1"; spawn("/bin/sh", ["-c", SCRIPT]);',
    "src/runner.ts": "runScript(what, `rm ${flags} $1`, args);",
    "src/unknown-caller.ts": `this.shell('cd "$1"; rm $2');`,
    "packaging/postinst": lines("#!/bin/sh", "", "rm $1"),
  };
  assert.deepEqual(findingsIn(files).sort(), [
    "packaging/postinst:3: SC2086",
    "src/array.ts:2: SC2086",
    "src/runner.ts:1: SC2086",
    "src/spawned.ts:1: SC2086",
    "src/unknown-caller.ts:1: SC2086",
  ]);
});

test("a script is found after separate options, and when it is joined from lines", () => {
  const files = {
    "src/options.ts": 'run(["sh", "-e", "-u", "-c", "rm $1"]);',
    "src/joined.ts": 'const SCRIPT = ["true", "rm $1"].join("\\n"); spawn("sh", ["-c", SCRIPT]);',
  };
  assert.deepEqual(findingsIn(files).sort(), ["src/joined.ts:1: SC2086", "src/options.ts:1: SC2086"]);
});

test("a fragment is read within the script that includes it, also from another file", () => {
  const files = (variable: string) => ({
    "src/fragment.ts": `export const REMOVE = 'rm "$path"';`,
    "src/whole.ts": `import { REMOVE } from "./fragment.ts"; runScript(what, \`${variable}=$1; \${REMOVE}\`);`,
  });
  assert.deepEqual(findingsIn(files("path")), []);
  assert.deepEqual(findingsIn(files("file")), ["src/whole.ts:1: SC2034", "src/whole.ts:1: SC2154"]);
});

test("scripts of tests must parse and suit their shell", () => {
  const files = {
    "test/dash.ts": 'sh(host, "touch {a,b}");',
    "test/bash.ts": 'run(["bash", "-c", "touch {a,b} $1"]);',
    "test/broken.ts": 'sh(host, "if true; then");',
  };
  assert.deepEqual(
    new Set(findingsIn(files).map((line) => line.split(":")[0])),
    new Set(["test/dash.ts", "test/broken.ts"]),
  );
});

test("other languages are left alone", () => {
  const files = {
    "src/python.ts": 'const text = "#!/usr/bin/python3\\nprint(1)";',
    "src/zsh.ts": lines("// Not for ShellCheck.", `const text = 'echo "$words[1]"';`),
    "src/shell.ts": 'runScript(what, "true");',
  };
  assert.deepEqual(findingsIn(files), []);
});
