import { createHash } from "node:crypto";
import { nodesOf } from "../../drivers/qemu/block-nodes.ts";
import { muster } from "../../model/text/quote.ts";
import type { QemuProcess } from "./qemu-process.ts";
import type { FileProof } from "./same-files.ts";

/** The target's report to the source of a migration. QEMU itself compares neither disks nor processors. */
export interface Ticket {
  readonly address: string;
  readonly port: number;
  readonly hardware: Hardware;
  /** Absent = Muster has mounted all its storage. */
  readonly files?: FileProof | undefined;
}

/** The hardware that must match on both sides. */
export interface Hardware {
  /** A digest of the spec that QEMU was started with. */
  readonly spec: string;
  /** A digest of the sizes that the disks have now. */
  readonly sizes: string;
  readonly hasKvm: boolean;
}

/** @throws Error if QEMU does not answer */
export async function hardwareOf({ spec, qmp, hasKvm }: QemuProcess): Promise<Hardware> {
  const sizes = (await nodesOf(qmp, spec.disks)).map((node) => node?.image["virtual-size"]);
  return { spec: digest(spec), sizes: digest(sizes), hasKvm };
}

/** Why a guest cannot move from `source` to `target`, as a clause; null = it can. */
export function whyDifferent(source: Hardware, target: Hardware, role: string): string | null {
  const restart = muster`role move ${role} --migration restart`;
  if (source.spec !== target.spec)
    return `the machine's hardware was changed after it was started. To move it with a restart: ${restart}`;
  if (source.sizes !== target.sizes)
    return "the target sees disks of other sizes. Check that each disk is the same shared file or image on both nodes";
  if (source.hasKvm !== target.hasKvm)
    return `only one of the two nodes has KVM. To move it with a restart: ${restart}`;
  return null;
}

function digest(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 32);
}
