import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import type { LabHost } from "../../../src/lab/lab.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { GUEST_PORTS } from "./guest.ts";

const RUN_LIMIT_MS = 60_000;
const END = "END-OF-COMMAND";
const LINE_PAUSE_MS = 100;

/** The test guest, as the lab's client reaches it over the network. */
export class GuestClient {
  readonly address: string;
  readonly #client: LabHost;

  constructor(client: LabHost, address: string) {
    this.#client = client;
    this.address = address;
  }

  /** A process whose input and output are one TCP connection. It exits when the connection closes. */
  connect(port: number): ChildProcess {
    const script = `exec 3<>/dev/tcp/${this.address}/${port}; cat <&0 >&3 & exec cat <&3`;
    const child = this.#client.spawn(["bash", "-c", script], { stdio: "pipe" });
    child.stdin!.on("error", () => undefined);
    return child;
  }

  /** @returns the output of a shell script; null = the guest has not finished it within the time */
  async attempt(script: string, limitMs = RUN_LIMIT_MS): Promise<string | null> {
    return resultOf((await this.#exchange(script, limitMs)).output);
  }

  /** As {@link attempt}, but the guest must answer. */
  async run(script: string): Promise<string> {
    const startMs = monotonicMs();
    const { output, errors } = await this.#exchange(script, RUN_LIMIT_MS);
    const details = JSON.stringify({ afterMs: Math.round(monotonicMs() - startMs), output, errors });
    return resultOf(output) ?? assert.fail(`the guest ${this.address} did not finish: ${script}\n${details}`);
  }

  async untilReady(): Promise<void> {
    await until(`the guest ${this.address} serves`, async () => (await this.attempt(":", 1_500)) !== null, {
      everyMs: 100,
    });
  }

  /** Changes with every boot. */
  bootId(): Promise<string> {
    return this.run("cat /proc/sys/kernel/random/boot_id");
  }

  /** @returns what the guest has sent, and the errors of the connection */
  async #exchange(script: string, limitMs: number): Promise<{ output: string; errors: string }> {
    const child = this.connect(GUEST_PORTS.shell);
    const timer = setTimeout(() => child.kill("SIGKILL"), limitMs);
    child.stdin!.write(`exec 2>&1\n${script}\necho; echo ${END}; exit\n`);
    let [output, errors] = ["", ""];
    child.stderr!.on("data", (text) => (errors += text));
    child.stdout!.setEncoding("utf8");
    for await (const text of child.stdout!) if ((output += text).includes(END)) break;
    clearTimeout(timer);
    child.stdin!.destroy();
    child.kill("SIGKILL");
    return { output, errors };
  }
}

/** @returns null = the script has not finished */
function resultOf(output: string): string | null {
  return output.includes(END) ? output.slice(0, output.indexOf(END)).trim() : null;
}

/** Has the guest store numbered lines, one at a time, over one TCP connection. */
export class LineWriter {
  /** The last line that the guest has confirmed as synced. */
  acknowledged = 0;
  /** The longest wait for an answer. It may be reset. */
  longestGapMs = 0;
  isConnected = false;
  readonly #guest: GuestClient;
  #child: ChildProcess | null = null;

  constructor(guest: GuestClient) {
    this.#guest = guest;
  }

  /** Opens a new connection, and continues after the last confirmed line. */
  async start(): Promise<void> {
    this.stop();
    const child = (this.#child = this.#guest.connect(GUEST_PORTS.lines));
    let sentMs = 0;
    const next = (): void => {
      sentMs = monotonicMs();
      child.stdin!.write(`${this.acknowledged + 1}\n`);
    };
    this.isConnected = true;
    createInterface({ input: child.stdout! })
      .on("line", (line) => {
        if (this.#child !== child) return;
        this.acknowledged = Number(line);
        this.longestGapMs = Math.max(this.longestGapMs, monotonicMs() - sentMs);
        setTimeout(next, LINE_PAUSE_MS);
      })
      .on("close", () => (this.isConnected &&= this.#child !== child));
    next();
    await this.untilMore();
  }

  /** Waits until the same connection has stored further lines. */
  async untilMore(count = 3): Promise<void> {
    const wanted = this.acknowledged + count;
    await until("the guest stores more lines", () => {
      assert.ok(this.isConnected, "the TCP connection to the guest was lost");
      return this.acknowledged >= wanted;
    });
  }

  /** Checks that every confirmed line is on the guest's disk, not just in its cache. */
  async verify(): Promise<void> {
    const { acknowledged } = this;
    // A line that was not confirmed before a failover is sent again.
    const script = `echo 3 > /proc/sys/vm/drop_caches; awk '$0 == n + 1 { n++ } END { print n + 0 }' /data/lines`;
    const whole = await this.#guest.run(script);
    checkSafety("lost write", () =>
      assert.ok(Number(whole) >= acknowledged, `${acknowledged} lines were confirmed, and the disk has ${whole}`),
    );
  }

  stop(): void {
    this.#child?.stdin!.destroy();
    this.#child?.kill("SIGKILL");
    this.#child = null;
    this.isConnected = false;
  }
}
