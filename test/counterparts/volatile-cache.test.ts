import assert from "node:assert/strict";
import { test } from "node:test";
import { unpackPackages } from "../../src/lab/kernel/kit.ts";
import type { Lab } from "../../src/lab/lab.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { inSwitch, placeOf } from "../lab/support/disks.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";

/**
 * The state of each node is on a disk with the write-back cache of nbdkit. A power cut loses what was not flushed. A
 * flush stores one block after the other, slowly, so a cut also leaves some blocks of a write without the others.
 */

const DISK_BYTES = 128 * 1024 ** 2;
const ROUNDS = 3;
const WRITES = 20;
/** A write covers several blocks. */
const valueOf = (key: string): string => key.repeat(1_500);

class Disks {
  readonly #lab: Lab;
  readonly #root: string;

  constructor(lab: Lab, root: string) {
    this.#lab = lab;
    this.#root = root;
  }

  /** Runs a script for each node. `$disk` is what survives a power cut, and `$disk.cached` is the disk in use. */
  async each(script: string): Promise<string> {
    const scripts = this.#lab.hosts.map(
      ({ name }) => `disk=$SCRATCH/${name}.disk place=${placeOf(this.#lab, name)}\n${script}`,
    );
    return (await Promise.all(scripts.map((one) => inSwitch(this.#lab, one)))).join("");
  }

  async connect(): Promise<void> {
    const parts = `${this.#root}/usr/lib/x86_64-linux-gnu/nbdkit`;
    const filters = ["cache", "delay"].map((name) => `--filter=${parts}/filters/nbdkit-${name}-filter.so`).join(" ");
    const server = `${this.#root}/usr/bin/nbdkit --single --exit-with-parent --pidfile "$disk.server" ${filters}
      ${parts}/plugins/nbdkit-file-plugin.so "$disk" cache=writeback cache-min-block-size=4K delay-write=1ms`;
    await this.each(`touch "$disk.cached"; rm -f "$disk.client"
      setsid --fork nbdfuse --pidfile "$disk.client" "$disk.cached" --command ${server.replace("\n", "")} \\
        < /dev/null >> "$disk.log" 2>&1
      timeout 60 sh -c 'until [ -s "$0" ]; do sleep 0.1; done' "$disk.client" || { cat "$disk.log" >&2; exit 1; }`);
  }

  async mount(): Promise<void> {
    await this.each(`mount -n -o loop "$disk.cached" "$place"; mkdir -p "$place/var" "$place/etc"; sync -f "$place"`);
  }

  /** From now on, nothing more is stored or acknowledged. */
  async freeze(): Promise<void> {
    await this.each(`kill -STOP "$(cat "$disk.server")"`);
  }

  async disconnect(): Promise<void> {
    await this.each(`[ -e "$disk.client" ] || exit 0
      kill -KILL "$(cat "$disk.server")" "$(cat "$disk.client")" || :; rm "$disk.client"
      [ "$(findmnt -no FSTYPE "$place" | tail -1)" != ext4 ] || umount -n -l "$place"
      umount -n -l "$disk.cached"`);
  }
}

/** Only the hosts' state must be on these disks, and they must really lose what was not flushed. */
async function prepare(lab: Lab, disks: Disks): Promise<void> {
  await lab.powerOff(...lab.hosts.map(({ name }) => name));
  await disks.each(`truncate -s ${DISK_BYTES} "$disk"; mkfs.ext4 -q -b 4096 -E lazy_itable_init=0 "$disk"`);
  await disks.connect();
  await disks.each(
    `echo unflushed | dd of="$disk.cached" conv=notrunc status=none; grep -qam1 unflushed "$disk.cached"`,
  );
  await disks.disconnect();
  assert.doesNotMatch(await disks.each(`head -c 16 "$disk"`), /unflushed/);
  await disks.connect();
  await disks.mount();
  await lab.powerOnAll();
}

async function cutPower(cluster: LabCluster, disks: Disks): Promise<void> {
  const { lab } = cluster;
  const names = lab.hosts.map(({ name }) => name);
  await disks.freeze();
  // A process that waits for its disk exits only when that is gone, and must not run in between.
  for (const name of names) await lab.kill(name, /./);
  await disks.disconnect();
  await lab.powerOff(...names);
  await disks.connect();
  await disks.mount();
  await lab.powerOnAll();
  await Promise.all(names.map((name) => cluster.muster(name, "node", "start")));
  await cluster.untilUp("n1", names.length);
}

async function cutDuringWrites(cluster: LabCluster, disks: Disks): Promise<void> {
  const acknowledged: string[] = [];
  for (let round = 1; round <= ROUNDS; round++) {
    const stop = new AbortController();
    const writers = cluster.lab.hosts.map(async ({ name }) => {
      for (let number = 0; !stop.signal.aborted; number++) {
        const key = `${round}-${name}-${number}`;
        const body = { operations: [{ operation: "set", key, value: { type: "string", value: valueOf(key) } }] };
        await cluster.api(name).send("POST", "/v1/database/batch", { body });
        acknowledged.push(key);
      }
    });
    const settled = Promise.allSettled(writers);
    const wanted = acknowledged.length + WRITES;
    await until(`${WRITES} writes are acknowledged`, () => acknowledged.length >= wanted);
    stop.abort();
    await cutPower(cluster, disks);
    await settled;
    for (const key of acknowledged) {
      const query = { consistent: "true" };
      const read = await cluster
        .api("n2")
        .get<{ readonly value: string }>(`/v1/database/value/${key}`, { query })
        .catch((error: Error) => ({ value: error.message }));
      checkSafety("lost write", () => assert.ok(read.value === valueOf(key), `${key}: ${read.value.slice(0, 200)}`));
    }
  }
}

test("all nodes lose power, and their disks have volatile caches", { skip: CANNOT }, async (t) => {
  const root = await unpackPackages(["nbdkit"], "Downloading nbdkit");
  await withLab({ hosts: 3, stateBytesMax: DISK_BYTES, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const disks = new Disks(lab, root);
    try {
      await prepare(lab, disks);
      const cluster = await LabCluster.create(lab, { profile: "slow" });
      await cluster.muster("n1", "role", "create", "web", "--", "sleep", "infinity");
      await cutPower(cluster, disks);
      await cluster.untilOnline("n1", "web");
      t.diagnostic("a cluster that has just been formed returns with its role");

      await cutDuringWrites(cluster, disks);
      t.diagnostic("every acknowledged write is there after cuts in the middle of others");

      await cluster.muster("n1", "cluster", "rotate-keys");
      await cutPower(cluster, disks);
      await cluster.untilOnline("n1", "web");
      t.diagnostic("a cluster returns with keys that it has just rotated");
    } finally {
      await disks.disconnect();
    }
  });
});
