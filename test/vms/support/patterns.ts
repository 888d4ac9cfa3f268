import assert from "node:assert/strict";
import type { MigrationInfo } from "../../../src/drivers/qemu/migration.ts";
import { Qmp } from "../../../src/drivers/qemu/qmp.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import { quoteWord } from "../../../src/model/text/quote.ts";
import { vmSockets } from "../../../src/model/vms/spec.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";

/** The disk of a machine without an operating system. It is written and read through the QEMU that runs the machine. */

const LIMIT_MS = 180_000;
const POLL_MS = 200;
/** One cluster of qcow2. */
const BLOCK_BYTES = 64 * 1024;
const PAGE_BYTES = 4 * 1024;
/** One L2 table of qcow2 maps this much. */
const TABLE_SPAN_BYTES = 512 * 1024 ** 2;
const DEVICE = "/machine/peripheral/disk.disk0/virtio-backend";
const EXPORT_SOCKET = "/tmp/disk0.nbd";
const RELAY = "process.stdin.pipe(net.connect(process.argv[1])).pipe(process.stdout)";

/** A connection to the control socket of the machine's QEMU on a host. */
export class Copy {
  readonly host: LabHost;
  readonly #qmp: Qmp;

  private constructor(host: LabHost, qmp: Qmp) {
    this.host = host;
    this.#qmp = qmp;
  }

  static async with(host: LabHost, uuid: string, body: (copy: Copy) => Promise<void>): Promise<void> {
    const args = [process.execPath, "-e", RELAY, vmSockets(uuid).control];
    const relay = host.spawn(args, { stdio: ["pipe", "pipe", "inherit"] });
    try {
      const qmp = await Qmp.overPipes(relay, LIMIT_MS);
      await body(new Copy(host, qmp)).finally(() => qmp.close());
    } finally {
      relay.kill("SIGKILL");
    }
  }

  execute<Answer>(command: string, args?: object): Promise<Answer> {
    return this.#qmp.execute(command, args, { limitMs: LIMIT_MS });
  }

  untilMigration(holds: (status: string) => boolean): Promise<unknown> {
    const check = async (): Promise<boolean> =>
      holds((await this.execute<MigrationInfo>("query-migrate")).status ?? "");
    return until(`the migration from ${this.host.name} has reached its next phase`, check, { everyMs: POLL_MS });
  }
}

/** Knows which byte fills each block that was written. */
export class Patterns {
  readonly #byOffset = new Map<number, number>();
  #writes = 0;

  get summary(): string {
    return `${this.#writes} writes to ${this.#byOffset.size} blocks`;
  }

  /** Fills a block through the guest's device, without a flush. Each `table` needs an L2 table of its own. */
  async write(copy: Copy, table: number, block: number): Promise<void> {
    // Block 0 stays empty, so that the firmware finds nothing to boot.
    const [offset, byte] = [table * TABLE_SPAN_BYTES + (block + 1) * BLOCK_BYTES, (this.#writes++ % 255) + 1];
    // As from a file system: a discard, zeros, and writes that fill only a part of a new cluster.
    for (const command of [
      `discard -q ${offset} ${BLOCK_BYTES}`,
      `write -q -z ${offset} ${PAGE_BYTES}`,
      `write -q -P ${byte} ${offset} ${PAGE_BYTES}`,
      `write -q -P ${byte} ${offset + PAGE_BYTES} ${BLOCK_BYTES - PAGE_BYTES}`,
    ]) {
      const line = `qemu-io -d ${DEVICE} "${command}"`;
      assert.equal(await copy.execute("human-monitor-command", { "command-line": line }), "");
    }
    this.#byOffset.set(offset, byte);
  }

  /** Reads all blocks as this QEMU sees them. The monitor's qemu-io does not return what it has read, so NBD does. */
  async checkThrough(copy: Copy): Promise<void> {
    await copy.execute("nbd-server-start", { addr: { type: "unix", data: { path: EXPORT_SOCKET } } });
    await copy.execute("block-export-add", { type: "nbd", id: "check", "node-name": "disk0" });
    await this.check(copy.host, "raw", `nbd+unix:///disk0?socket=${EXPORT_SOCKET}`);
    await copy.execute("nbd-server-stop");
  }

  async check(host: LabHost, format: "raw" | "qcow2", source: string): Promise<void> {
    const reads = [...this.#byOffset].map(([offset, byte]) => `-c 'read -P ${byte} ${offset} ${BLOCK_BYTES}'`);
    const output = await sh(host, `qemu-io -r -f ${format} ${reads.join(" ")} ${quoteWord(source)} 2>&1 || :`);
    checkSafety("lost write", () => assert.deepEqual(output.match(/^Pattern verification failed.*/gm), null));
    assert.equal(output.split(`read ${BLOCK_BYTES}/${BLOCK_BYTES} bytes`).length - 1, reads.length, output);
  }
}
