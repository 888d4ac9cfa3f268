import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { install } from "../../../scripts/testing/packages.ts";
import { BACKUP_PROGRAMS, QEMU_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { LOCK_REFUSED } from "../../../src/drivers/qemu/image-lock.ts";
import { CEPH_POOL } from "../../../src/lab/kernel/ceph.ts";
import { methodText, SMALL_CHANGE_BYTES } from "../../../src/model/backups/chains.ts";
import type { VolumeView } from "../../../src/model/storage/volumes.ts";
import { Backups } from "../../backups/support/backups.ts";
import { BareGuest } from "../../backups/support/bare-guest.ts";
import { startTarget } from "../../backups/support/targets.ts";
import { Random } from "../../simulation/random.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { until } from "../../support/until.ts";
import { VmSite } from "../../vms/support/site.ts";
import { VOLUME } from "../../volumes/rig.ts";
import { ceph } from "../deployments/ceph.ts";
import { createPool, GIB, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * Incremental backups with drawn writes, trims, snapshots, reverts, moves and kills in between. Each is restored, and
 * must equal its source to the byte. One guest has a qcow2 file on CephFS, and one an RBD image.
 *
 * Options: `--backups 200`, `--seed N`, and `--pool` for a guest on a pool, whose owner and coordinator lose power.
 */

const DISK_BYTES = 32 * 1024 ** 2;
const SECTOR_BYTES = 512;
/** So often a backup is also restored by Muster. */
const COPY_EVERY = 8;

const { values } = parseArgs({
  options: { backups: { type: "string" }, seed: { type: "string" }, pool: { type: "boolean" } },
});
const seed = Number(values.seed ?? randomInt(1, 1e9));
const random = new Random(seed);
const counts = new Map<string, number>();
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1);

/** Most are short. Some cross the objects of RBD. */
function drawnRange(): string {
  const length = SECTOR_BYTES * random.integer(1, random.pick([8, 8, 300, 10_000]));
  return `${SECTOR_BYTES * random.integer(0, (DISK_BYTES - length) / SECTOR_BYTES)} ${length}`;
}

function drawnIo(): string[] {
  const write = (): string => `write -q -P ${random.integer(1, 255)}`;
  const kinds = [write, write, write, () => "write -q -z", () => "write -q -z -u", () => "discard -q"];
  return [write, ...Array.from({ length: random.integer(0, 6) }, () => random.pick(kinds))].map(
    (kind) => `${kind()} ${drawnRange()}`,
  );
}

interface Scene {
  readonly backups: Backups;
  readonly guest: BareGuest;
  /** The names of the user's snapshots. */
  readonly snapshots: string[];
  powerCycle(node: string): Promise<void>;
}

async function whileOff({ backups, guest }: Scene, work: () => Promise<unknown>): Promise<void> {
  await backups.muster(`vm stop ${guest.name} --turn-off --timeout 10m`);
  await work();
  await backups.muster(`vm start ${guest.name} --timeout 10m`);
}

/** The chain must survive each of them. */
const EVENTS: Readonly<Record<string, (scene: Scene) => Promise<unknown>>> = {
  async snapshot({ backups, guest, snapshots }) {
    snapshots.push(`s${random.integer(0, 1e9)}`);
    await backups.muster(`vm snapshot create ${guest.name} ${snapshots.at(-1)}`);
    if (snapshots.length > 3) await backups.muster(`vm snapshot delete ${guest.name} ${snapshots.shift()}`);
  },
  revert: (scene) =>
    scene.snapshots.length === 0
      ? EVENTS["snapshot"]!(scene)
      : whileOff(scene, () =>
          scene.backups.muster(`vm snapshot revert ${scene.guest.name} ${random.pick(scene.snapshots)}`),
        ),
  "offline write": (scene) => whileOff(scene, () => scene.guest.io(...drawnIo())),
  "live migration": ({ backups, guest }) => backups.muster(`role move ${guest.name} --migration live --timeout 10m`),
  async "killed QEMU"({ guest }) {
    const { host, view } = await guest.place();
    const find = `pgrep -f '^[^ ]*qemu-system.*${view.hardware!.uuid}' || :`;
    const before = await sh(host, find);
    await sh(host, `kill -KILL ${before}`);
    const hasOther = async (): Promise<boolean> => ![before, ""].includes(await sh((await guest.place()).host, find));
    await until("it has another QEMU", hasOther, { everyMs: 500, ignoresErrors: true });
    await guest.untilOnline();
  },
  async "abandoned backup"({ backups, guest }) {
    await backups.muster(`backup job set nightly --after 'sleep 6'`);
    await backups.muster(`backup run --roles ${guest.name} --no-wait`);
    const taken = async (): Promise<number> =>
      (await guest.snapshots()).filter(({ name }) => name.startsWith("muster-backup")).length;
    await until("the backup has its snapshot", async () => (await taken()) === 2, { everyMs: 300 });
    await backups.muster("backup job set nightly --after ''");
    await backups.muster("backup cancel");
    await until("that snapshot is removed", async () => (await taken()) === 1, { everyMs: 500 });
  },
};

async function losePower(scene: Scene, node: string): Promise<void> {
  await scene.powerCycle(node);
  await scene.guest.untilOnline();
}

/** @param number from 0, for this guest */
async function backUpAndCompare(scene: Scene, number: number, copyPlace: string): Promise<void> {
  const { backups, guest } = scene;
  const digest = await guest.digest();
  const { increments = 0 } = (await backups.until(guest.name, "is listed", () => true)).last ?? {};
  const mode = random.pick(["running", "running", "while it writes", "stopped"]);
  // The command runs as soon as the snapshot is taken.
  const after = mode === "while it writes" ? await guest.ioCommand(drawnIo()) : "";
  await backups.cluster.muster(backups.node, "backup", "job", "set", "nightly", "--after", after);
  let made = mode === "stopped" ? undefined : await guest.backUp();
  if (made === undefined) await whileOff(scene, async () => (made = await guest.backUp()));
  const { id, whyFull, note } = made!;
  count(`${mode}, ${whyFull ?? "incremental"}`);
  report(`${guest.name} ${number}: ${id}, ${mode}, ${methodText(made!)}`);
  // A cleanup may move data while they are read without a lock.
  await backups.untilCleanedUp();
  await guest.checkByHand(id, digest);
  const isLarge = whyFull === "large" && (increments + 1) * DISK_BYTES > SMALL_CHANGE_BYTES;
  assert.ok(whyFull === undefined || whyFull === (number === 0 ? "first" : "long") || isLarge, `${whyFull}: ${note}`);
  if (number % COPY_EVERY === COPY_EVERY - 1) await guest.checkCopy(id, digest, copyPlace);
}

async function setUp(backups: Backups): Promise<void> {
  await backups.setUp("--all --keep-last 2");
  await backups.useCheapKey();
  await backups.muster("cluster set AutoBalancerMode=0");
}

/** The backup of a stopped guest relies on this. */
async function checkImageLock(site: VmSite, guest: BareGuest): Promise<void> {
  const { host, image } = await guest.place();
  const other = site.lab.hosts.find(({ name }) => name !== host.name)!;
  assert.match(await sh(other, `qemu-io -c flush ${image} 2>&1 || :`), LOCK_REFUSED);
}

function onCeph(total: number): Promise<void> {
  return VmSite.with({}, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
    await setUp(backups);
    const places = { file: `--volume ${VOLUME}`, image: `--rbd ${CEPH_POOL}` };
    const powerCycle = async (node: string): Promise<void> => {
      await site.lab.powerOff(node);
      backups.node = site.witness;
      await site.powerOn(node);
    };
    const scenes: Scene[] = [];
    for (const [name, place] of Object.entries(places)) {
      const guest = await BareGuest.create(backups, name, place);
      await backups.muster(`resource set '${name} machine' RestartThreshold=1000`);
      scenes.push({ backups, guest, snapshots: [], powerCycle });
    }
    await checkImageLock(site, scenes[0]!.guest);
    for (let made = 0; made < total; made++) {
      const [scene, number] = [scenes[made % 2]!, Math.floor(made / 2)];
      await scene.guest.io(...drawnIo());
      const event = number === 0 ? "none" : random.pick([...Object.keys(EVENTS), "none", "none"]);
      await EVENTS[event]?.(scene);
      count(event);
      if (random.chance(0.025)) {
        await losePower(scene, (await scene.guest.view()).ownerNode!);
        for (const { guest } of scenes) await guest.untilOnline();
        count("power-off");
      }
      if (random.chance(0.5)) await scene.guest.io(...drawnIo());
      await backUpAndCompare(scene, number, random.pick(Object.values(places)));
    }
  });
}

function onPool(total: number): Promise<void> {
  const nodes = ["n1", "n2"];
  return withPoolSite(nodes, { disks: [4 * GIB], memoryMb: 2_048 }, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n1");
    await createPool(site);
    await setUp(backups);
    const guest = await BareGuest.create(backups, "web", "--pool main");
    const powerCycle = async (node: string): Promise<void> => {
      await site.powerOff(node);
      backups.node = nodes.find((one) => one !== node)!;
      await guest.untilOnline(node);
      await site.boot(node);
      await untilPool(site, "the pool is healthy", ({ state }) => state === "Healthy");
    };
    const scene = { backups, guest, snapshots: [], powerCycle };
    for (let number = 0; number < total; number++) {
      await guest.io(...drawnIo());
      if (number % 3 === 2) {
        const [{ coordinator }] = await backups.ask<[VolumeView]>("/v1/volumes");
        // They are different nodes, so that each is lost alone.
        if ((await guest.view()).ownerNode === coordinator) await EVENTS["live migration"]!(scene);
        await guest.io(...drawnIo());
        const isOwner = number % 2 === 0;
        await losePower(scene, isOwner ? (await guest.view()).ownerNode! : coordinator!);
        count(`power-off of the ${isOwner ? "owner" : "coordinator"}`);
        await guest.io(...drawnIo());
      }
      await backUpAndCompare(scene, number, "");
    }
  });
}

install([...BACKUP_PROGRAMS, ...QEMU_PROGRAMS, "nbdcopy", ...(values.pool ? [] : ceph.needs)]);
report(`Seed ${seed}`);
await (values.pool ? onPool(Number(values.backups ?? 10)) : onCeph(Number(values.backups ?? 200)));
report(
  [...counts]
    .map(([what, times]) => `${what}: ${times}`)
    .sort()
    .join("\n"),
);
