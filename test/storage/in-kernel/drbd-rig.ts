import { connect } from "../../../src/drivers/storage/disks/drbd/connect.ts";
import { endpointOf, takeDown } from "../../../src/drivers/storage/disks/drbd/device.ts";
import { requestPathsOf, startOf } from "../../../src/drivers/storage/disks/drbd/handler.ts";
import { namesOf, statusOf } from "../../../src/drivers/storage/disks/drbd/status.ts";
import { releaseVolume } from "../../../src/drivers/storage/file-system.ts";
import { UNKNOWN_COPIES } from "../../../src/model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyChange } from "../../../src/model/storage/disk-ledger.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { CopyKeeper } from "../../../src/service/storage/copy-keeper.ts";
import { take } from "./every-driver.ts";
import type { Rig } from "./every-driver.ts";
import { log, nextClaimant, shHere, until } from "./support.ts";
import type { TestNode } from "./support.ts";

/** Both sides of a replicated disk in one kernel, each with the keeper that the service would run. */

export const SECRET = "harmless-secret";
const TICK_MS = 100;
const DM = "DM_DISABLE_UDEV=1 dmsetup";
export const SECTORS = (310 * 1_048_576) / 512;

export class Side implements TestNode {
  readonly name: string;
  readonly disk: TestNode["disk"];
  readonly names: ReturnType<typeof namesOf>;
  readonly address: string;
  /** Below the device-mapper table that makes the faults. */
  readonly raw: string;
  readonly copy: string;
  keeper!: CopyKeeper;
  /** false = its service is stopped, or has no majority. */
  isRunning = true;
  #sectors = SECTORS;

  constructor(name: string, number: number, raw: string) {
    this.name = name;
    this.disk = { driver: "drbd", id: `drbd:0000000${number}`, settings: { port: `780${number}` } };
    this.names = namesOf(this.disk);
    this.address = `127.0.0.${number + 1}`;
    this.raw = raw;
    this.copy = `${name}:/dev/mapper/${name}`;
    this.restartService();
  }

  get status(): NonNullable<ReturnType<typeof statusOf>> | null {
    return statusOf(this.names);
  }

  readonly settle = settle;

  restartService(): void {
    const commit = async (change: CopyChange): Promise<boolean> => log.change(this.name, change).refusal === null;
    this.keeper = new CopyKeeper({
      names: this.names,
      commit,
      protect: () => undefined,
      log: (line) => console.log(`${this.name}: ${line}`),
    });
    this.isRunning = true;
  }

  async stopService(): Promise<void> {
    this.isRunning = false;
    await this.keeper.settled();
  }

  /** For a side whose service is stopped: it may have been about to connect again. */
  async awaitPeer(peer: Side): Promise<void> {
    if (this.status!.connection === "StandAlone") await connect(this.names, endpointsOf(this, peer), SECRET, false);
  }

  /** Stops its service, and DRBD with it. */
  async shutDown(): Promise<void> {
    await this.stopService();
    await takeDown(this.names);
  }

  setTable(table = `0 ${this.#sectors} linear ${this.raw} 0`): Promise<string> {
    return shHere(`${DM} load ${this.name} --table '${table}'; ${DM} resume --nolockfs --noflush ${this.name}`);
  }

  grow(): Promise<string> {
    this.#sectors += SECTORS / 4;
    return this.setTable();
  }

  hang(): Promise<string> {
    return shHere(`${DM} suspend --nolockfs --noflush ${this.name}`);
  }
}

export const a = new Side("a", 1, "/dev/ubdb");
export const b = new Side("b", 2, "/dev/ubdc");

export function complete(): string {
  return log.ledger.copies!.complete.map((copy) => copy[0]).join("");
}

/** As a command of an administrator would. */
export function setCopies(changed: Partial<CopiesLedger>): void {
  const copies = log.ledger.copies ?? UNKNOWN_COPIES;
  log.ledger = { ...log.ledger, copies: { ...copies, ...changed, version: copies.version + 1 } };
}

let isCut = false;

/** Silently drops what the two sides send each other. */
export async function cut(): Promise<void> {
  isCut = true;
  await shHere([a, b].map(({ address }) => `ip rule add pref 10 to ${address} blackhole`).join("\n"));
}

export async function heal(): Promise<void> {
  if (isCut) await shHere("ip rule del pref 10; ip rule del pref 10");
  isCut = false;
}

async function settle(): Promise<void> {
  const isBusy = ({ names, status }: Side): boolean => requestPathsOf(names).length > 0 || status?.isSuspended === true;
  const hasLost = ({ status }: Side): boolean => status?.role === "Primary" && status.disk === "Diskless";
  if (isCut || !a.isRunning || !b.isRunning || log.ledger.copies!.chosen !== null) return;
  const isWhole = (): boolean =>
    complete() === "ab" && [a, b].every(({ status }) => status?.connection === "Connected");
  await until("the copies have settled", () => ![a, b].some(isBusy) && ([a, b].some(hasLost) || isWhole()));
}

function endpointsOf(own: Side, peer: Side) {
  return { local: endpointOf(own.address, "7800"), remote: endpointOf(peer.address, "7800") };
}

function tick(): void {
  for (const [own, peer] of [
    [a, b],
    [b, a],
  ] as const) {
    const { copies, node: owner } = log.ledger;
    const plan = {
      ledger: copies!,
      lineage: log.lineage,
      own: own.copy,
      peer: peer.copy,
      owner,
      arePromotionsLogged: true,
    };
    const endpoints = endpointsOf(own, peer);
    if (own.isRunning) own.keeper.tick({ ...plan, mark: "00c0ffee", endpoints, secret: SECRET }, monotonicMs());
  }
}

export async function setUp(): Promise<void> {
  await shHere(`modprobe dm-mod; ip rule add pref 100 lookup local; ip rule del pref 0`);
  for (const { name, raw } of [a, b]) await shHere(`${DM} create ${name} --table '0 ${SECTORS} linear ${raw} 0'`);
  await shHere(
    `for name in a b; do ln -sf /dev/$(${DM} info -c --noheadings -o blkdevname $name) /dev/mapper/$name; done`,
  );
  log.copies = [a.copy, b.copy];
  const fresh = log.copies.map((copy) => ({ copy, force: false, version: 0 }));
  setCopies({ complete: [a.copy], chosen: a.copy, fresh });
  setInterval(tick, TICK_MS).unref();
  await (await take(a, nextClaimant(a, { takeOver: true }))).release();
  await until("the first synchronization has finished", () => complete() === "ab");
}

export const rig: Rig = {
  driver: "drbd",
  a,
  b,
  async reset() {
    await heal();
    for (const side of [a, b]) {
      await side.setTable();
      const claimant = { ...nextClaimant(side), generation: startOf(side.names) ?? 0 };
      await side.stopService();
      await releaseVolume(side.disk, claimant, null, () => undefined);
      side.restartService();
    }
    await until("both copies are complete", () => complete() === "ab");
    await settle();
  },
};
