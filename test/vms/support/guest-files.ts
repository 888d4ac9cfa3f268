import assert from "node:assert/strict";
import { hash } from "node:crypto";
import type { LabHost } from "../../../src/lab/lab.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { checkSafety } from "../../support/safety.ts";
import { until } from "../../support/until.ts";
import { GuestClient } from "./guest-client.ts";

/** A guest that is emulated within user-mode Linux takes minutes to boot on a busy host. */
const BOOT_LIMIT_MS = 600_000;
const ANSWER_LIMIT_MS = 10_000;
const PAUSE_MS = 1_000;
/** Without its disk, the guest would store the files in its memory. */
const ON_DISK = "grep -q ' /data ext4 rw' /proc/mounts && cd /data";
/** Sets `text` for the file `n`. It has up to 3 blocks, and so fills only a part of a cluster of qcow2. */
const CONTENT = 'text="<$n>"; i=$((n % 12)); while [ $((i -= 1)) -ge 0 ]; do text=$text$text; done';

/** Has the test guest store small numbered files, and remembers those that it has confirmed as synced. */
export class GuestFiles {
  readonly guest: GuestClient;
  /** The numbers of the files. After a restore, set it to the value that it had before the backup. */
  acknowledged: readonly number[] = [];
  #last = 0;

  constructor(client: LabHost, address: string) {
    this.guest = new GuestClient(client, address);
  }

  /** Waits until the guest serves. @param former the id of a boot that does not count @returns the id of its boot */
  async untilBooted(former?: string, limitMs = BOOT_LIMIT_MS): Promise<string> {
    let id = "";
    const hasBooted = async (): Promise<boolean> => {
      id = (await this.guest.attempt("cat /proc/sys/kernel/random/boot_id", ANSWER_LIMIT_MS)) ?? "";
      return id !== "" && id !== former;
    };
    await until(`the guest ${this.guest.address} has booted`, hasBooted, { everyMs: 1_000, limitMs });
    return id;
  }

  /** Writes and syncs further files. The guest must confirm all of them. */
  async write(count = 12): Promise<void> {
    const numbers = Array.from({ length: count }, () => ++this.#last);
    assert.equal(await this.guest.run(writeScript(numbers)), numbers.join("\n"));
    this.acknowledged = [...this.acknowledged, ...numbers];
  }

  /** Writes one file after the other while `work` runs, which may stop the guest. @returns the result of `work` */
  async writeDuring<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = new AbortController();
    const writing = (async () => {
      while (!done.signal.aborted) {
        const number = ++this.#last;
        const answer = await this.guest.attempt(writeScript([number]), ANSWER_LIMIT_MS);
        if (answer === String(number)) this.acknowledged = [...this.acknowledged, number];
        await sleepMs(PAUSE_MS);
      }
    })();
    try {
      return await work();
    } finally {
      done.abort();
      await writing;
    }
  }

  /** Writes a file of 4 MiB, deletes it, and discards all free space. */
  async trim(): Promise<void> {
    const fill = "dd if=/dev/zero of=spare bs=1M count=4 conv=fsync 2> /dev/null && rm spare && sync";
    assert.match(await this.guest.run(`${ON_DISK} && ${fill} && fstrim -v /data`), /: [1-9]\d* bytes/);
  }

  /** The numbers of all files that have the right contents on the disk, not just in the guest's cache. */
  async stored(): Promise<number[]> {
    const sums = await this.guest.run(`${ON_DISK} && echo 3 > /proc/sys/vm/drop_caches && md5sum file-*`);
    const files = [...sums.matchAll(/^(\w+) +file-(\d+)$/gm)].map(([, sum, name]) => ({ sum, number: Number(name) }));
    const intact = files.filter(({ sum, number }) => sum === hash("md5", `${contentOf(number)}\n`));
    return intact.map(({ number }) => number).sort((one, other) => one - other);
  }

  /** Checks that every acknowledged file is among {@link stored}. */
  async verify(): Promise<void> {
    const { acknowledged } = this;
    const stored = new Set(await this.stored());
    const lost = acknowledged.filter((number) => !stored.has(number));
    checkSafety("lost write", () => assert.deepEqual(lost, [], `these synced files are missing or damaged: ${lost}`));
  }
}

/** As {@link CONTENT}. */
function contentOf(number: number): string {
  return `<${number}>`.repeat(2 ** (number % 12));
}

function writeScript(numbers: readonly number[]): string {
  const store = `${CONTENT}; echo "$text" > file-$n && sync file-$n . && echo $n`;
  return `${ON_DISK} && for n in ${numbers.join(" ")}; do ${store}; done`;
}
