import { test } from "node:test";
import { programPath } from "../../src/platform/programs.ts";
import { runInKernel } from "./run-in-kernel.ts";

const environment = { IOCTL_PROGRAM: programPath("reservationIoctl") };

test("the driver nvme, with its ioctls on one path to a LIO disk", () =>
  runInKernel("nvme.ts", { disks: [64 * 1_048_576], environment }, /fenced/));
