import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { parseLines, stamped } from "../../../src/monitor/runtime/output-lines.ts";
import { lastLineOf, RoleOutput, outputPath } from "../../../src/monitor/runtime/role-output.ts";
import { ERROR_LINE } from "../../../src/resources/vms/qemu-process.ts";
import { until } from "../../support/until.ts";
import { Workbench, runs } from "./helpers.ts";

/** A file's lines without their times. */
function textOf(file: string): string {
  const lines = parseLines(file, { atMs: 0, node: "" }).map(({ text }) => `${text}\n`);
  return lines.join("");
}

test("the reason of a QEMU error survives a long option before it", () => {
  const reason = 'Failed to get "write" lock';
  const line = `qemu-system-x86_64: -device {"id":"${"d".repeat(300)}"}: ${reason}`;
  assert.equal(lastLineOf(`${line}\nIs another process using the image?\n`, ERROR_LINE), reason);
});

test("a search of the recent output finds whole lines only", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-output-"));
  const output = new RoleOutput(directory, "r1", "n1");
  t.after(() => output.close().then(() => rmSync(directory, { recursive: true })));
  const line = `12:00 ${"x".repeat(300)} is gone\n`;
  writeSync(output.descriptorFor(null), line);
  const found = new Set<string | null>();
  for (let count = 0; count < 100; count++) {
    found.add(output.lastLine(/is gone/));
    writeSync(output.descriptorFor(null), `${"y".repeat(99)}\n`);
  }
  assert.deepEqual([...found], [lastLineOf(line), null]);
});

describe("lines with a time", () => {
  const AT = Date.UTC(2026, 4, 4, 2, 13);
  const before = { atMs: 5, node: "old" };

  test("those that come together have one, and each is read with it", () => {
    const file = Buffer.concat([
      stamped(Buffer.from("one\ntwo\nthr"), true, "n1", AT),
      stamped(Buffer.from("ee\nfour\n"), false, "n1", AT + 1_000),
    ]).toString();
    // The end of a line that is not there yet might look like a time.
    const first = "2026-05-04T02:13:00.000Z n1";
    assert.equal(file, `${first} one\ntwo\n${first} three\n2026-05-04T02:13:01.000Z n1 four\n`);
    assert.deepEqual(
      parseLines(file, before).map(({ atMs, node, text }) => [atMs - AT, node, text]),
      [
        [0, "n1", "one"],
        [0, "n1", "two"],
        [0, "n1", "three"],
        [1_000, "n1", "four"],
      ],
    );
  });

  test("a program's own times are its text, wherever its output is cut", () => {
    const output = "started\n2026-05-04T01:00:00.000Z INFO ready\n2026-05-04T01:00:01.000Z INFO ok\n";
    for (let cut = 0; cut <= output.length; cut++) {
      const [first, second] = [output.slice(0, cut), output.slice(cut)].map((text) => Buffer.from(text));
      const startsLine = cut === 0 || output[cut - 1] === "\n";
      const file = Buffer.concat([stamped(first!, true, "n1", AT), stamped(second!, startsLine, "n1", AT)]).toString();
      assert.equal(textOf(file), output, `cut at ${cut}`);
      assert.ok(parseLines(file, before).every(({ atMs, node }) => atMs === AT && node === "n1"));
    }
  });

  test("a program cannot write a line in the old format to choose its time and node", () => {
    const output = "one\n[muster 2026-99-99T00:00:00.000Z n9] two\n[muster 2020-01-01T00:00:00.000Z n9] three\n";
    const lines = parseLines(stamped(Buffer.from(output), true, "n1", AT).toString(), before);
    assert.deepEqual(new Set(lines.map(({ atMs, node }) => `${atMs} ${node}`)), new Set([`${AT} n1`]));
  });

  test("a file of an old release has the times of the monitor's own lines", () => {
    const file = "lost\n[muster 2026-05-04T02:13:00.000Z n2] process 5\nhello\n";
    assert.deepEqual(parseLines(file, before), [
      { atMs: 5, node: "old", text: "lost" },
      { atMs: AT, node: "n2", text: "[muster] process 5" },
      { atMs: AT, node: "n2", text: "hello" },
    ]);
  });
});

describe("the output file of a role", () => {
  let directory: string;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), "muster-monitor-test-"));
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  /** As a role's process would: through a descriptor it inherited. */
  const report = (output: RoleOutput, text: string): void => void writeSync(output.descriptorFor(null), text);
  const written = (output: RoleOutput): string => textOf(readFileSync(output.path, "utf8"));

  test("lines of ours are marked, in their order, and are never the last line of the role", async () => {
    const output = new RoleOutput(directory, "a/b c", "node1");
    assert.equal(output.path, outputPath(directory, "a/b c"));
    assert.equal(output.lastLine(), null);
    output.log("two\nlines");
    assert.equal(output.lastLine(), null);
    report(output, "first\n\u001b[31mred\u001b[0m\tend \n\n");
    output.log("after");
    assert.equal(output.lastLine(), "red end");
    await output.close();
    output.log("nobody hears this");
    assert.match(written(output), /^\[muster\] two lines\nfirst\n.*\n\n\[muster\] after\n$/);
    const next = new RoleOutput(directory, "a/b c", "node1");
    assert.equal(next.lastLine(), null, "only what this start wrote");
    next.log("the next start");
    await next.close();
    assert.match(written(next), /\] after\n.*\] the next start\n$/);
  });

  test("lines that a script logs faster than the disk takes them are dropped too", async () => {
    const output = new RoleOutput(directory, "flood", "node1", 64 * 1024 ** 2);
    for (let count = 0; count < 2_000; count++) output.log("x".repeat(8_000));
    await until("what was kept", () => (statSync(output.path, { throwIfNoEntry: false })?.size ?? 0) > 8 * 1024 ** 2);
    const isReported = (): boolean => (output.log("later"), written(output).endsWith("later\n"));
    await until("the next line", isReported);
    await output.close();
    assert.ok(/^\[muster\] \d+ lines dropped here/m.test(written(output)));
  });

  test("only the owner can read it", async () => {
    const output = new RoleOutput(directory, "private", "node1");
    output.log("hello");
    await output.close();
    assert.equal(statSync(output.path).mode & 0o777, 0o600);
  });

  test("rotation keeps this file and one older one, with any writer, and loses no line in between", async () => {
    const output = new RoleOutput(directory, "long", "node1", 10_000);
    const line = (number: number): string => `line ${String(number).padStart(6, "0")}\n`;
    let number = 0;
    for (let round = 0; round < 60; round++) {
      for (let index = 0; index < 100; index++) report(output, line(number++));
      const last = line(number - 1);
      await until(
        "the lines",
        () => statSync(output.path, { throwIfNoEntry: false }) && written(output).endsWith(last),
      );
      assert.ok(statSync(output.path).size <= 10_000);
    }
    await output.close();
    const kept = (textOf(readFileSync(`${output.path}.1`, "utf8")) + written(output)).trim().split("\n");
    assert.equal(kept.at(-1), line(number - 1).trim());
    kept.forEach((text, index) => assert.equal(text, line(number - kept.length + index).trim()));
    assert.ok(statSync(`${output.path}.1`).size <= 10_000);
  });
});

describe("output of a role that runs", () => {
  const bench = new Workbench();
  after(() => bench.close());

  test("is emptied while it runs, and continues", async () => {
    const node = await bench.host().start();
    const online = await node.bringOnline(
      bench.online(
        bench.application(
          "o1",
          // Not faster than a busy disk takes it.
          `sh -c 'for part in 1 2 3 4 5 6 7 8 9; do head -c 1000000 /dev/zero | tr "\\0" x; sleep 0.2; done; ` +
            `echo; echo behind; while :; do echo tick; sleep 0.05; done'`,
        ),
      ),
    );
    const path = outputPath(bench.directory, "o1");
    await until("the rotation", () => statSync(`${path}.1`, { throwIfNoEntry: false }));
    await until("new output", () => bench.output("o1").endsWith("tick\n"));
    assert.match(textOf(readFileSync(`${path}.1`, "utf8")) + bench.output("o1"), /x\nbehind\ntick\n/);
    assert.ok(runs(online.processId ?? 0));
  });

  test("never waits for a disk: what it does not take is dropped and counted, in whole lines", async () => {
    const node = await bench.host().start();
    const path = outputPath(bench.directory, "o2");
    // A file whose opening hangs until it has a reader.
    execFileSync("mkfifo", [path]);
    const program = `sh -c 'seq 1000000 2000000; echo written >done.txt; echo last words; exec sleep 1000'`;
    const online = await node.bringOnline(bench.online(bench.application("o2", program)));
    await until("the program to have written it all", () => existsSync(bench.path("done.txt")));
    const reader = spawn("cat", [path], { stdio: ["ignore", "pipe", "ignore"] });
    let text = "";
    reader.stdout.setEncoding("utf8").on("data", (part: string) => (text += part));
    await until("what was kept", () => text.includes("1000000\n"));
    process.kill(online.processId ?? 0, "SIGKILL");
    assert.match((await node.reaches("o2", "failed")).reason, /last words$/);
    await until("our last line", () => text.endsWith("] stopped\n"));
    const plain = textOf(text);
    const gaps = [...plain.matchAll(/^\[muster\] (\d+) lines dropped here/gm)];
    const dropped = gaps.reduce((sum, [, count]) => sum + Number(count), 0);
    const numbers = plain.split("\n").filter((line) => /^\d+$/.test(line));
    assert.ok(numbers.length > 100_000, "some megabytes wait");
    // While the disk begins to take lines, the last ones of the program may still be on their way: another gap.
    assert.ok(gaps.length > 0);
    // "last words" was dropped as well, and a line that was cut by a gap may count twice.
    assert.ok(Math.abs(1_000_002 - numbers.length - dropped) <= 2 * gaps.length, `${numbers.length} and ${dropped}`);
  });
});
