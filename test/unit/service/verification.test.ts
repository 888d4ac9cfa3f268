import assert from "node:assert/strict";
import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { verifyCopies } from "../../../src/service/storage/verification.ts";

const NAMES = { resource: "muster-test", minor: "7800", device: "/dev/drbd7800" };
const SIZE_KIB = 1_024;

const status = (connection: string, readKib: number, outOfSyncKib: number): string =>
  `7800: cs:${connection} ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n dr:${readKib} oos:${outOfSyncKib}\n`;

test("a difference is reported although a cut interrupts its part, and DRBD then overwrites it", async (context) => {
  // What /proc/drbd shows after each `drbdsetup verify`. The last text stays.
  const parts = [
    [status("VerifyS", 100, 4), status("WFConnection", 100, 64), status("Connected", 100, 0)],
    [status("Connected", 100 + SIZE_KIB, 0)],
  ];
  let shown = [status("Connected", 0, 0)];
  const [{ spawn }, { readFileSync }] = [childProcess, fs];
  context.mock.method(childProcess, "spawn", () => {
    shown = parts.shift()!;
    return spawn("true");
  });
  context.mock.method(fs, "readFileSync", (path: string, encoding: "utf8") => {
    if (path === "/proc/drbd") return shown.length > 1 ? shown.shift() : shown[0];
    return String(path).endsWith("/drbd7800/size") ? String(2 * SIZE_KIB) : readFileSync(path, encoding);
  });
  syncBuiltinESMExports();
  context.after(() => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  });
  assert.match((await verifyCopies(NAMES, context.signal)).result, /differ in at least 4 KiB/);
});
