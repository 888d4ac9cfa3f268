import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { attributeOf } from "../../../src/drivers/storage/devices.ts";
import { shHere } from "./support.ts";
import type { TestNode } from "./support.ts";

/** Two nodes in one kernel that share an image of the lab's Ceph. Each has its own user, and so its own devices. */

const WRAPPER = "/usr/local/sbin/ceph";

export const MONITOR = /mon_host = (.*)/.exec(readFileSync("/etc/ceph/ceph.conf", "utf8"))![1]!;

/** Node a has only the rights that docs/how-to/ceph.md names. */
export function nodesOf(image: string, settings: Record<string, string> = {}): { a: TestNode; b: TestNode } {
  const node = (name: string, user: string): TestNode => ({
    name,
    disk: { driver: "rbd", id: `rbd:rbd/${image}`, settings: { user, ...settings } },
  });
  return { a: node("a", "muster"), b: node("b", "admin") };
}

/** Like a formatted one, the image has its first block. Reading one that was never written needs no OSD. */
export async function createImage(image: string, options = ""): Promise<void> {
  await shHere(`rbd create --size 320M ${options} ${image}`);
  await shHere(`dd if=/dev/zero of=${await mapByHand(image)} bs=4096 count=1 oflag=direct status=none`);
  await reset();
}

export function mapByHand(image: string, options = "noshare"): Promise<string> {
  return shHere(`rbd device map --id muster --options noudev,${options} ${image}`);
}

export function devices(): string[] {
  return readdirSync("/sys/block").filter((name) => name.startsWith("rbd"));
}

export function clientOf(device: string): string {
  return attributeOf(basename(device), "device/client_addr");
}

/** The years until each entry expires. */
export async function blocklist(): Promise<Map<string, number>> {
  const lines = (await shHere("ceph osd blocklist ls")).split("\n").map((line) => line.split(" "));
  return new Map(lines.map(([client, until]) => [client!, (Date.parse(until!) - Date.now()) / (365 * 86_400_000)]));
}

/** Runs a shell script in place of the program `ceph`. In it, `real` runs the program. */
export function interceptCeph(script: string): void {
  writeFileSync(WRAPPER, `#!/bin/bash\nwords=("$@"); real() { /usr/bin/ceph "\${words[@]}"; }\n${script}\n`, {
    mode: 0o755,
  });
}

export async function reset(): Promise<void> {
  rmSync(WRAPPER, { force: true });
  await shHere(`ip route del blackhole ${MONITOR} || :; umount /srv/a || :; umount /srv/b || :`);
  for (const name of devices()) writeFileSync("/sys/bus/rbd/remove_single_major", `${name.slice(3)} force`);
}
