import { test } from "node:test";
import { runInKernel } from "../storage/run-in-kernel.ts";

test("the disks of guests on NFS 4.2", () =>
  runInKernel(
    "guest-disks.ts",
    { disks: [256 * 1024 ** 2], memoryMb: 2_048, programs: ["filePinner"] },
    /a guest writes/,
  ));
