import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { mountsWrittenBy } from "../../../src/monitor/processes/network-files.ts";
import { mountsOf } from "../../../src/platform/mount-table.ts";

/** Which processes count as writers. /dev/shm takes the place of the file server. */

const server = mountsOf("self").findLast(({ path }) => path === "/dev/shm")!;
const directory = mkdtempSync("/dev/shm/muster-files-");
after(() => rmSync(directory, { recursive: true }));
const file = `${directory}/a file`;
writeFileSync(file, "x".repeat(4_096));

async function isWriter(script: string, args: readonly string[], wasWritten: boolean): Promise<boolean> {
  // A path in the script would count as one that it was given.
  const prelude = `import ctypes, os, sys\nfile = os.sep + "${file.slice(1)}"`;
  const text = `${prelude}\n${script}\nprint(flush=True)\nsys.stdin.read()`;
  const child = spawn("python3", ["-c", text, ...args], {
    cwd: "/",
    env: { PATH: process.env["PATH"], HOME: directory },
  });
  await once(child.stdout, "data");
  const found = mountsWrittenBy(child.pid!, [server], wasWritten ? [server.number] : []);
  child.stdin.end();
  await once(child, "exit");
  return found.length > 0;
}

/** Python's own mmap keeps a descriptor. 1 and 2 are the flags for shared and private. */
const mapped = (flag: number): string =>
  `one = os.open(file, os.O_RDWR); ctypes.CDLL(None).mmap(None, 4096, 3, ${flag}, one, 0); os.close(one)`;

test("a process writes if it has a file open or mapped for that", async () => {
  assert.equal(await isWriter('one = open(file, "a")', [], false), true);
  assert.equal(await isWriter(mapped(1), [], false), true);
  assert.equal(await isWriter(mapped(2), [], true), false);
  assert.equal(await isWriter("one = open(file)", [], true), false);
});

test("a process that is given a path counts only when the mount is written", async () => {
  for (const wasWritten of [false, true]) {
    assert.equal(await isWriter("", [`--data=${directory}`], wasWritten), wasWritten);
    assert.equal(await isWriter("os.chdir(os.path.dirname(file))", [], wasWritten), wasWritten);
  }
});
