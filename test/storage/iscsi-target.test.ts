import { test } from "node:test";
import { runInKernel } from "./run-in-kernel.ts";

const DISK_BYTES = 64 * 1_048_576;
const XFS_BYTES = 320 * 1_048_576;

test("the iSCSI Target Server, with LIO and the kernel's initiator", () =>
  runInKernel("iscsi-target.ts", { disks: [DISK_BYTES, DISK_BYTES, XFS_BYTES] }, /survive a crash|CHAP/));
