import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { runInKernel, slowInQemu } from "./run-in-kernel.ts";

/** The whole life of a thin pool, and the thaw. */
const SAMPLE = /finds its devices|thaws/;

const FREEZE_MODULE = fileURLToPath(new URL("../../src/drivers/storage/freeze.ts", import.meta.url));

test("a node's part of a pool, with real LVM", await slowInQemu(), () =>
  runInKernel(
    "pool.ts",
    {
      disks: Array.from({ length: 3 }, () => 512 * 1_048_576),
      packages: ["mdadm", "cryptsetup-bin", "fdisk"],
      environment: { FREEZE_MODULE },
    },
    SAMPLE,
  ),
);
