import assert from "node:assert/strict";
import { test } from "node:test";
import * as files from "../../../src/platform/usage-files.ts";

const DISKSTATS = `   8       0 sda 10 0 100 5 20 0 200 9 0 1 1 0 0 0 0
   8       1 sda1 10 0 100 5 20 0 200 9 0 1 1 0 0 0 0
 253       0 dm-0 10 0 100 5 20 0 200 9 0 1 1 0 0 0 0
 259       0 nvme0c0n1 1 0 8 5 1 0 8 9 0 1 1 0 0 0 0
 259       1 nvme0n1 1 0 8 5 1 0 8 9 0 1 1 0 0 0 0
`;

test("idle, waiting and stolen time is not busy", () => {
  const text = "cpu  1 2 4 1000 2000 8 16 4000 1 0\ncpu0 1 1 1 1 1 1 1\ncpu1 1 1 1 1 1 1 1\nintr 5\n";
  assert.deepEqual(files.parseProcessors(text), { busyTicks: 31, count: 2 });
});

test("bytes that pass through stacked devices count once", () => {
  const disks = files.parseDiskTraffic(DISKSTATS);
  assert.deepEqual(Object.fromEntries(disks), { "8:0": 300 * 512, "259:1": 16 * 512 });
  const text = "253:0 rbytes=5 wbytes=7 rios=1 wios=1\n8:0 rbytes=5 wbytes=7 rios=1 wios=1\n";
  assert.equal(files.parseGroupTraffic(text, disks), 12);
});

test("memory is counted without cached files", () => {
  assert.equal(files.parseGroupMemory("anon_thp 9\nanon 100\nfile 5000\nshmem 20\ninactive_anon 7\n"), 120);
  const status = "VmRSS:\t 900 kB\nRssAnon:\t 100 kB\nRssFile:\t 797 kB\nRssShmem:\t 3 kB\nHugetlbPages:\t 2048 kB\n";
  assert.deepEqual(files.parseProcessMemory(status), { ownBytes: 102_400, sharedBytes: 2_051 * 1024 });
});

test("processor time of a group, and disk traffic of a process", () => {
  assert.equal(files.parseGroupBusyMs("usage_usec 2500\nuser_usec 2000\n"), 2.5);
  assert.equal(files.parseProcessTraffic("rchar: 99\nread_bytes: 1\nwrite_bytes: 2\ncancelled_write_bytes: 4\n"), 3);
});

test("a value that a file lacks is null", () => {
  const { parseProcessors, parseGroupBusyMs, parseGroupMemory, parseProcessMemory, parseProcessTraffic } = files;
  for (const parse of [parseProcessors, parseGroupBusyMs, parseGroupMemory, parseProcessMemory, parseProcessTraffic])
    assert.equal(parse("Name:\tzombie\n"), null);
});
