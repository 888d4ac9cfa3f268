import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Worker } from "node:worker_threads";

const MODULE = new URL("../../../src/platform/main-thread.ts", import.meta.url).href;

/** Describes the main thread after 300 ms of a silence, and then lets it continue. */
const WATCHER = `
  const { parentPort, workerData: { cells, awaited } } = require("node:worker_threads");
  import(${JSON.stringify(MODULE)}).then(({ MainThreadWatch }) => {
    const watch = new MainThreadWatch();
    parentPort.postMessage("ready");
    Atomics.wait(cells, 0, 0);
    watch.note(0, 500);
    const early = watch.describe(0, 500);
    watch.note(0, 2_000);
    Atomics.wait(cells, 0, 1, 300);
    // The description that ends the wait is reported, because a waiting process can be runnable for a moment.
    let during = watch.describe(0, 2_300);
    for (let turn = 0; turn < 200 && !during.includes(awaited); turn++) {
      Atomics.wait(cells, 0, 1, 50);
      during = watch.describe(0, 2_300);
    }
    parentPort.postMessage({ early, during, afterwards: watch.describe(2_300, 2_300) });
    Atomics.store(cells, 1, 1);
    Atomics.notify(cells, 1);
  });`;

/** @param awaited the watcher gives the main thread time until the description has this */
async function describeWhile(hang: (cells: Int32Array) => void, awaited = ""): Promise<string> {
  const cells = new Int32Array(new SharedArrayBuffer(8));
  const worker = new Worker(WATCHER, { eval: true, workerData: { cells, awaited } });
  await once(worker, "message");
  Atomics.store(cells, 0, 1);
  Atomics.notify(cells, 0);
  hang(cells);
  const [{ early, during, afterwards }] = await once(worker, "message");
  await worker.terminate();
  assert.deepEqual([early, afterwards], [null, null]);
  return during;
}

test("a main thread that waits in the kernel is distinguished from one in an endless loop", async () => {
  assert.match(
    await describeWhile((cells) => Atomics.wait(cells, 1, 0)),
    /^Its thread has computed for 0\.0 of the last 0\.3 s, and waits in the kernel/,
  );
  assert.match(
    await describeWhile((cells) => {
      while (Atomics.load(cells, 1) === 0);
    }),
    /and is ready to run$/,
  );
});

/** Takes a write lease (fcntl(2)), so that opening the file waits, as on a slow disk. It lets go 3 s later. */
const HOLD_FILE = `$SIG{IO} = sub { sleep 3; exit };
  open F, "<", $ARGV[0]; fcntl F, 1024, 1 or die $!; syswrite STDOUT, 1; sleep 60`;

test("a main thread that waits for the start of a program names where that is stuck", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-exec-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const program = join(directory, "true");
  copyFileSync("/bin/true", program);
  await once(spawn("perl", ["-e", HOLD_FILE, program]).stdout, "data");
  assert.match(
    await describeWhile(() => void spawn(program), "whose process waits"),
    /It is starting a program, whose process waits in the kernel/,
  );
});
