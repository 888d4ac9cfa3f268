import { test } from "node:test";
import { runInKernel } from "./run-in-kernel.ts";

/** The checks of the fence, and one test for each other subject. */
const SAMPLE =
  /repeated|takeover|older gen|ext4 is taken|comes between|fence returns|is fenced while|cache|keys are|multipathd/;

test("the drivers scsi and plain, with LIO, open-iscsi and dm-multipath", () =>
  runInKernel("scsi.ts", { disks: [320 * 1_048_576, 64 * 1_048_576] }, SAMPLE));
