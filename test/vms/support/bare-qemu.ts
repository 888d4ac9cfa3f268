import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { openDisk, STORAGE_LIMIT } from "../../../src/drivers/qemu/hot-plug.ts";
import { run, withPins } from "../../../src/drivers/qemu/images.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import type { VmDisk } from "../../../src/model/vms/spec.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import { Degradations } from "../../../src/resources/vms/degradations.ts";
import { QemuProcess, removeFromNode } from "../../../src/resources/vms/qemu-process.ts";
import { checkSafety } from "../../support/safety.ts";
import { until } from "../../support/until.ts";

/** A machine's QEMU as the monitor starts it, but without a cluster. It does a guest's kinds of I/O in its place. */

/** Commands of qemu-io: parts of new clusters, zeros with and without unmapping, and a discard. */
const WRITES = [
  "write -P 1 0 2M",
  "write -P 2 8M 4k",
  "write -P 3 8260k 512",
  "write -z 4k 4k",
  "write -z -u 64k 64k",
  "write -z 12M 4k",
  "discard 1M 1M",
  "flush",
];
const READS = ["1 0 4k", "0 4k 4k", "1 8k 56k", "0 64k 64k", "1 128k 896k", "2 8M 4k", "0 8196k 64k", "3 8260k 512"];
/** A file that uses as much has not lost the discarded part. */
const WRITTEN_BYTES = 2_000_000;

/** Creates an empty image as Muster does. @param source as in `/DIRECTORY/NAME.FORMAT` */
export async function emptyDisk(source: string): Promise<VmDisk> {
  const [name, format] = source.split("/").at(-1)!.split(".") as [string, VmDisk["format"]];
  await run(["sh", "-ec", `umask 077; qemu-img create -q -f ${format} "$0" 16M`, source]);
  return { name, source, kind: "file", format, media: "disk", slot: 8, settings: {} };
}

/** Checks that an image has what {@link BareQemu.write} writes. */
export async function checkWritten({ source, format }: VmDisk): Promise<void> {
  const reads = READS.flatMap((one) => ["-c", `read -q -P ${one}`]);
  const output = await run(["qemu-io", "-r", "-U", "-f", format, ...reads, source]).catch(String);
  checkSafety("lost write", () => assert.equal(output, "", `${source}: ${output}`));
}

/** Whether the discard of {@link BareQemu.write} has freed space. */
export async function isTrimmed({ source }: VmDisk): Promise<boolean> {
  return 512 * Number(await run(["stat", "--cached=never", "--format=%b", source])) < WRITTEN_BYTES;
}

export class BareQemu {
  readonly qemu: QemuProcess;
  /** What QEMU has printed and Muster has logged. */
  readonly output: readonly string[];

  private constructor(qemu: QemuProcess, output: readonly string[]) {
    [this.qemu, this.output] = [qemu, output];
  }

  /** Each is another machine, with its own user id. @param incoming as for `QemuProcess.start` */
  static async with(disks: readonly VmDisk[], incoming: string | null, body: (vm: BareQemu) => Promise<void>) {
    const values = { Uuid: randomUUID(), Memory: 32, MachineType: "pc-q35-7.2" };
    const spec = { ...vmSpecOf(values), disks: disks.map((disk, at) => ({ ...disk, slot: disk.slot + at })) };
    const output: string[] = [];
    const children: { child: ChildProcess; exited: Promise<unknown> }[] = [];
    const context = {
      values,
      groupName: "bare",
      noteRemainder: () => undefined,
      log: (text: string) => output.push(text),
      lastOutputLine: () => output.join(""),
      spawn(program: string, args: string[]) {
        // qemu-io reports to QEMU's output, which would be buffered.
        const child = spawn("stdbuf", ["-oL", program, ...args]);
        for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => output.push(String(text)));
        const exited = once(child, "close").then(([code, signal]) => ({ code, signal }));
        children.push({ child, exited });
        return { processId: child.pid, exited };
      },
    } as unknown as ResourceContext;
    const parts = { problems: new Degradations(context), onTpm: () => undefined };
    try {
      const qemu = await withPins(
        (pins) => QemuProcess.start(context, spec, incoming, { ...parts, pins }),
        STORAGE_LIMIT.limitMs,
      );
      await body(new BareQemu(qemu, output));
    } finally {
      for (const { child } of children) child.kill("SIGKILL");
      await Promise.all(children.map(({ exited }) => exited));
      await removeFromNode(context, spec);
    }
  }

  /** Writes to a disk, and checks the result. */
  async write(disk: VmDisk): Promise<void> {
    const isAttached = this.qemu.spec.disks.some(({ name }) => name === disk.name);
    const device = isAttached ? `-d /machine/peripheral/disk.${disk.name}/virtio-backend` : disk.name;
    const from = this.output.length;
    for (const command of [...WRITES, "length"])
      assert.equal(
        await this.#execute("human-monitor-command", { "command-line": `qemu-io ${device} "${command}"` }),
        "",
      );
    const printed = (): string => this.output.slice(from).join("");
    await until("QEMU has printed the results", () => /^\d+ MiB$/m.test(printed()));
    assert.deepEqual(printed().match(/.*failed.*/g), null);
    await checkWritten(disk);
  }

  /** Opens `to` as a hot plug does, and copies a written disk to it as a move does, which looks for holes. */
  async mirror(from: VmDisk, to: VmDisk): Promise<void> {
    await openDisk(this.qemu, to);
    const job = { "job-id": "copy", device: from.name, target: to.name, sync: "full", "auto-dismiss": false };
    const untilJob = (status: RegExp) =>
      until(`the copy is ${status}`, async () =>
        (await this.#execute<{ status: string; error?: string }[]>("query-jobs")).find((one) =>
          status.test(one.status),
        ),
      );
    await this.#execute("blockdev-mirror", job);
    assert.equal((await untilJob(/ready|concluded/)).error, undefined);
    await this.#execute("block-job-cancel", { device: "copy" });
    assert.equal((await untilJob(/concluded/)).error, undefined);
    await this.#execute("job-dismiss", { id: "copy" });
    await checkWritten(to);
  }

  /** Grows a disk. If it is a qcow2 image, it also writes to it under a snapshot, and deletes that. */
  async change(disk: VmDisk): Promise<void> {
    await this.#execute("block_resize", { "node-name": disk.name, size: 32 * 1024 ** 2 });
    if (disk.format !== "qcow2") return;
    const snapshot = { device: disk.name, name: "before" };
    await this.#execute("blockdev-snapshot-internal-sync", snapshot);
    await this.write(disk);
    await this.#execute("blockdev-snapshot-delete-internal-sync", snapshot);
  }

  #execute<Answer>(command: string, args?: object): Promise<Answer> {
    return this.qemu.qmp.execute(command, args, STORAGE_LIMIT);
  }
}
