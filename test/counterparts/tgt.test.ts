import { test } from "node:test";
import { runInKernel } from "../storage/run-in-kernel.ts";
import { CANNOT } from "../unit/network/test-network.ts";

/** A second iSCSI target. Its registrations belong to a connection, and it lacks some reservation commands. */

test("the drivers scsi and plain with tgt", { skip: CANNOT }, () =>
  runInKernel(import.meta.resolve("./in-kernel/tgt.ts"), { disks: [320 * 1024 ** 2], packages: ["tgt"] }),
);
