import { test } from "node:test";
import { runInKernel } from "./run-in-kernel.ts";

const SAMPLE = /by fcntl|survive|barred|removal|not empty/;

test("volumes on NFS, with three nodes in one kernel", () =>
  runInKernel("volumes.ts", { disks: [128 * 1_048_576, 32 * 1_048_576] }, SAMPLE));
