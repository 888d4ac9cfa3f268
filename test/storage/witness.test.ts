import { test } from "node:test";
import { runInKernel } from "./run-in-kernel.ts";

const SAMPLE = /keeps its first|is frozen|torn/;

test("the disk witness, with LIO and open-iscsi", () => runInKernel("witness.ts", { disks: [64 * 1_048_576] }, SAMPLE));
