import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { BLOCK_BYTES, withDevice } from "../../../src/drivers/storage/direct-io.ts";
import { PATIENCE_MS } from "../../support/patience.ts";

const directory = mkdtempSync(join(tmpdir(), "muster-device-"));
after(() => rmSync(directory, { recursive: true }));

test("a disk that does not open keeps no process from exiting", () => {
  // Opening a pipe waits for its other end.
  const pipe = join(directory, "pipe");
  execFileSync("mkfifo", [pipe]);
  const source = (file: string): string => new URL(`../../../src/drivers/storage/${file}`, import.meta.url).href;
  const program = `
    import { withDevice } from "${source("direct-io.ts")}";
    void withDevice("${pipe}", 0, async () => undefined);
    setTimeout(() => process.exit(7), 500);`;
  const limit = { timeout: PATIENCE_MS, killSignal: "SIGKILL", stdio: "ignore" } as const;
  const { status } = spawnSync(process.execPath, ["--input-type=module", "-e", program], limit);
  closeSync(openSync(pipe, constants.O_RDWR));
  assert.equal(status, 7);
});

test("writes arrive whole and in turn, and the lock lasts until the end, also after a failed write", async () => {
  const file = join(directory, "file");
  writeFileSync(file, Buffer.alloc(3 * BLOCK_BYTES));
  const isFree = (): boolean => spawnSync("flock", ["--nonblock", file, "true"]).status === 0;
  // More than a pipe holds, and it looks like orders.
  const long = Buffer.alloc(300 * BLOCK_BYTES, "write 0 4096\n");
  const short = Buffer.alloc(BLOCK_BYTES, "s");
  await withDevice(file, 0, async (device) => {
    await device.lock(1);
    await device.write(2 * BLOCK_BYTES, long);
    await device.write(BLOCK_BYTES, short);
    await assert.rejects(device.write(-1, long), /a write failed/);
    await assert.rejects(device.write(0, short), /a write failed/);
    assert.equal(isFree(), false);
  });
  assert.equal(isFree(), true);
  assert.ok(readFileSync(file).equals(Buffer.concat([Buffer.alloc(BLOCK_BYTES), short, long])));
  const missing = withDevice(join(directory, "none"), 0, async () => undefined);
  await assert.rejects(missing, /none cannot be opened \(No such file or directory\)/);
});
