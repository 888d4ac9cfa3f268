import { test } from "node:test";
import { runInKernel, slowInQemu } from "./run-in-kernel.ts";

const SAMPLE = /by fcntl|survive|barred|removal|not empty/;

test("volumes on NFS, with three nodes in one kernel", await slowInQemu(), () =>
  runInKernel("volumes.ts", { disks: [128 * 1_048_576, 32 * 1_048_576] }, SAMPLE),
);
