import assert from "node:assert/strict";
import { describeVms, rolesWithData } from "../../../src/core/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import type { InputOf } from "../../../src/model/procedures/index.ts";
import { Cluster } from "./cluster.ts";
import { disksFrom, KEEP_LAST, Model, newestOf, valuesOf } from "./model.ts";
import type { Backup, Role, Site } from "./model.ts";
import type { Step } from "./steps.ts";
import { DISK_BYTES } from "./storage.ts";
import type { Storage } from "./storage.ts";

/** Takes each step in the real code and in the model, and compares all bytes and backups afterwards. */

const NAMES = ["web", "db", "mail"];
const HOUR_MS = 3_600_000;

/** How often each step had an effect, and how often it was refused. */
export const counts = new Map<string, number>();
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1);

let nowMs = Date.now();
// Time passes only by steps, and no two readings are equal.
Date.now = () => ++nowMs;

type Pair = Site & { readonly cluster: Cluster };

const pick = <Item>(items: readonly Item[], at: number): Item | undefined => items[at % items.length];

/** @param reason of a refusal that is allowed. @returns whether it has succeeded */
async function attempt(action: Promise<unknown>, reason: RegExp): Promise<boolean> {
  try {
    return (await action, true);
  } catch (error) {
    if (!(error instanceof MusterError) || !reason.test(error.message)) throw error;
    return false;
  }
}

async function refused(action: Promise<unknown>, reason: RegExp, what: string): Promise<void> {
  assert.equal(await attempt(action, reason), false, `${what} has succeeded`);
  count(`refused: ${what}`);
}

export async function runSequence(steps: readonly Step[], storage: Storage): Promise<void> {
  try {
    await new Sequence(storage).run(steps);
  } finally {
    storage.close();
  }
}

class Sequence {
  readonly #storage: Storage;
  readonly #model = new Model();
  readonly #sites: Pair[] = [];
  /** Their runs may have gaps. */
  readonly #wasDamaged = new Set<Site>();
  #serial = 0;
  #run: number | null = null;

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const id of ["a", "b"]) {
      const site = await this.#addSite(id);
      await site.cluster.run("backup job add", { name: "nightly", all: true, at: [], keepLast: KEEP_LAST });
      await this.create(site, { first: 0, second: 0 });
    }
    for (const step of steps) {
      const site = this.#sites[step.site]!;
      if ((await this[step.kind](site, step)) !== false) count(step.kind);
      await site.cluster.doDueWork();
      this.#compare(site);
    }
    await this.#finish();
  }

  async #addSite(id: string): Promise<Pair> {
    const site: Pair = { id, roles: [], cluster: new Cluster(id, this.#storage) };
    site.cluster.onBackup = ({ role: name, isIncremental, ...made }) => {
      if (isIncremental) count("increment");
      const role = site.roles.find((one) => one.name === name) ?? null;
      // A run has one backup of each role. A second one is the cluster's own.
      const run = this.#model.historyOf(site, role).some((one) => one.run === this.#run) ? null : this.#run;
      const contents = { role, label: name ?? "", values: valuesOf(role?.disks ?? {}) };
      this.#model.backups.push({ ...made, ...contents, site, run, afterMs: Date.now(), isLost: false });
    };
    await site.cluster.addTarget();
    this.#sites.push(site);
    return site;
  }

  #compare(acting: Pair): void {
    const [model, storage] = [this.#model, this.#storage];
    for (const { id, roles, cluster } of this.#sites) {
      const found = rolesWithData(cluster.state).map(({ name }) => [name, this.#read(cluster, name)]);
      const wanted = roles.map(({ name, disks }) => [name, valuesOf(disks)]);
      assert.deepEqual(Object.fromEntries(found), Object.fromEntries(wanted), `the roles of ${id} have other bytes`);
    }
    for (const [path, { value }] of model.detached)
      assert.equal(storage.read(path), value, "a detached disk has other bytes");
    for (const path of acting.roles.flatMap(({ name }) => Object.values(acting.cluster.disksOf(name))))
      assert.ok(storage.keptIn(path).length <= 1, "a disk keeps more snapshots than there are jobs");
    const present = new Set(storage.snapshots());
    const gone = model.backups.filter((one) => !one.isLost && !one.snapshots.every((id) => present.has(id)));
    for (const backup of gone) assert.ok(model.mayExpire(backup, acting), "a backup was removed too early");
    if (gone.length > 0) count("expiry");
    model.backups = model.backups.filter((one) => !gone.includes(one));
    if (!model.hasLoss(acting)) assert.equal(acting.cluster.problems, "", "a sound cluster reports a problem");
    for (const role of acting.roles) role.formers = role.formers.filter(({ untilMs }) => untilMs > nowMs);
    for (const { name, formers } of acting.roles.filter((one) => one.formers.length > 0)) {
      const shown = acting.cluster.status.formerData!.filter((one) => one.role === name && one.state === "kept");
      assert.ok(shown.length >= formers.length, "former data were discarded unasked");
    }
  }

  #read(cluster: Cluster, role: string): Record<string, number | null> {
    const disks = Object.entries(cluster.disksOf(role));
    return Object.fromEntries(disks.map(([name, path]) => [name, this.#storage.read(path)]));
  }

  /** Every backup has its bytes, so has a copy of the oldest, and after a day no restore has left anything. */
  async #finish(): Promise<void> {
    const backups = this.#model.backups.filter((one) => one.role && !one.isLost);
    for (const { id, values } of backups)
      for (const [disk, value] of Object.entries(values))
        assert.equal(this.#storage.readBackup(id, disk), value, "a backup has other bytes");
    for (const { id, site, role, values } of backups.slice(0, 1)) {
      const [{ cluster }, as] = [site as Pair, `copy-${id}`];
      await cluster.run("backup restore", { role: role!.name, backup: id, as, directory: this.#newDirectory() });
      assert.deepEqual(this.#read(cluster, as), values, "a copy has other bytes");
    }
    nowMs += 25 * HOUR_MS;
    for (const { cluster } of this.#sites) await cluster.doDueWork();
    assert.deepEqual(
      this.#storage.files().filter((path) => path.includes(".muster-restore")),
      [],
    );
  }

  #newDirectory(): string {
    return this.#storage.directory(`new-${++this.#serial}`);
  }

  #fill({ cluster }: Pair, role: Role, disk: string): void {
    role.disks[disk] ??= { value: 0 };
    role.disks[disk].value = 1 + (++this.#serial % 255);
    this.#storage.fill(cluster.disksOf(role.name)[disk]!, role.disks[disk].value);
  }

  #freeName({ roles }: Site, at: number): string | undefined {
    return pick(
      NAMES.filter((name) => !roles.some((one) => one.name === name)),
      at,
    );
  }

  #disturb(role: Role): void {
    for (const former of role.formers) former.isDisturbed = true;
  }

  /** It often gets the very paths of an earlier role with its name. */
  async create(site: Pair, { first, second }: Pick<Step, "first" | "second">) {
    const name = this.#freeName(site, first);
    const directory = `${site.id}-${second % 2}`;
    if (!name || !(await attempt(site.cluster.createGuest(name, directory), /exists|in use|belongs| is the | is in /)))
      return false;
    // An undo would need the path of a disk that was moved away.
    for (const other of site.roles) this.#disturb(other);
    site.roles.push({ name, disks: {}, formers: [] });
    return this.#fill(site, site.roles.at(-1)!, "disk0");
  }

  write(site: Pair, { first }: Step) {
    const role = pick(site.roles, first);
    return role !== undefined && Object.keys(role.disks).forEach((disk) => this.#fill(site, role, disk));
  }

  async rename(site: Pair, { first, second }: Step) {
    const [role, name, { cluster }] = [pick(site.roles, first), this.#freeName(site, second), site];
    if (!role || !name) return false;
    await cluster.facade.command({ verb: "group.set", group: role.name, name });
    const { resource } = describeVms(cluster.state).find((one) => one.name === name)!;
    await cluster.facade.command({ verb: "resource.set", resource, name: `machine ${++this.#serial}` });
    return void (role.name = name);
  }

  async delete(site: Pair, { first }: Step) {
    const role = pick(site.roles, first);
    if (!role) return false;
    await site.cluster.run("vm delete", { group: role.name, deleteFiles: true });
    for (const other of site.roles) this.#disturb(other);
    return void site.roles.splice(site.roles.indexOf(role), 1);
  }

  async addDisk(site: Pair, { first }: Step) {
    const role = pick(site.roles, first);
    if (!role || Object.keys(role.disks).length > 1) return false;
    if (!(await attempt(site.cluster.run("vm set", { group: role.name, addDiskBytes: DISK_BYTES }), /exists|belongs/)))
      return false;
    this.#disturb(role);
    return this.#fill(site, role, this.#newDiskOf(site, role));
  }

  #newDiskOf({ cluster }: Pair, role: Role): string {
    return Object.keys(cluster.disksOf(role.name)).find((name) => !(name in role.disks))!;
  }

  /** A data disk gets newer data, and goes to another guest if there is one. */
  async handOver(site: Pair, { first, second }: Step) {
    const role = pick(
      site.roles.filter(({ disks }) => Object.keys(disks).length > 1),
      first,
    );
    if (!role) return false;
    const name = Object.keys(role.disks).at(-1)!;
    this.#fill(site, role, name);
    const [path, disk, successor] = [
      site.cluster.disksOf(role.name)[name]!,
      role.disks[name]!,
      pick(site.roles, second)!,
    ];
    await site.cluster.run("vm set", { group: role.name, removeDisk: name });
    delete role.disks[name];
    for (const one of [role, successor]) this.#disturb(one);
    if (successor === role) return void this.#model.detached.set(path, disk);
    await site.cluster.run("vm set", { group: successor.name, attachDisk: `${path},format=qcow2` });
    return void (successor.disks[this.#newDiskOf(site, successor)] = disk);
  }

  async moveDisk(site: Pair, { first }: Step) {
    const role = pick(site.roles, first);
    return (
      role !== undefined &&
      site.cluster.run("vm move-disk", { group: role.name, disk: "disk0", path: this.#newDirectory() })
    );
  }

  /** The roles continue to write afterwards. */
  async backUp(site: Pair) {
    this.#run = ++this.#serial;
    await site.cluster.run("backup run", {});
    this.#run = null;
    this.#compare(site);
    for (const role of site.roles) {
      const { length } = this.#model.historyOf(site, role);
      assert.ok(length > 0 && (length <= KEEP_LAST || this.#model.hasLoss(site)), `a role has ${length} backups`);
      this.#fill(site, role, "disk0");
    }
  }

  wait(_site: Pair, { first }: Step): void {
    nowMs += pick([13, 25], first)! * HOUR_MS;
  }

  damage(site: Pair, { first, second }: Step) {
    const model = this.#model;
    // An older one has expired, or would have. Its absence is no loss.
    const needed = model.backups.filter((one) => model.historyOf(site, one.role).slice(-KEEP_LAST).includes(one));
    const backup = pick(
      needed.filter(({ isLost }) => !isLost),
      first,
    );
    if (!backup) return false;
    backup.isLost = true;
    this.#wasDamaged.add(site);
    return backup.snapshots.slice(0, second % 2 ? 1 : undefined).forEach((id) => this.#storage.removeSnapshot(id));
  }

  async verify(site: Pair, { first }: Step) {
    const [{ cluster }, model] = [site, this.#model];
    if (!model.hasLoss(site)) return cluster.run("backup verify", {});
    await cluster.facade.command({ verb: "backup.verify", target: "nas" });
    assert.match(cluster.problems, /nas/, "a lost backup is not reported");
    this.#compare(site);
    if (first % 3 === 0) return true;
    const { steps } = await cluster.run("backup target repair", { target: "nas", acceptLoss: true });
    const lost = model.backups.filter((one) => one.site === site && one.isLost);
    for (const { id } of lost) assert.match(steps.join(), new RegExp(id), "a repair does not name a lost backup");
    model.backups = model.backups.filter((one) => !lost.includes(one));
    return count("repair");
  }

  /** In place, from its newest backup or by a time. */
  restore(site: Pair, { first, second }: Step) {
    const role = pick(site.roles, first);
    if (!role) return false;
    const beforeMs = second % 2 === 0 ? undefined : pick(this.#model.backups, second)?.afterMs;
    const backup = newestOf(
      this.#model.historyOf(site, role).filter(({ afterMs }) => afterMs <= (beforeMs ?? Infinity)),
    );
    return this.#restoreInPlace(site, role, backup, {
      before: beforeMs ? new Date(beforeMs).toISOString() : undefined,
    });
  }

  /** In place, from any backup of this cluster, or one of the other cluster that has the role's name. */
  async restoreById(site: Pair, { first, second }: Step) {
    const role = pick(site.roles, first);
    const isNamesake = (one: Backup): boolean => this.#sites.indexOf(one.site as Pair) < 2 && one.label === role?.name;
    const backup = pick(
      this.#model.backups.filter((one) => one.role && (one.site === site || isNamesake(one))),
      second,
    );
    if (!role || !backup) return false;
    const isDeleted = !site.roles.includes(backup.role!);
    if (backup.role!.name === role.name || (isDeleted && backup.label === role.name))
      return this.#restoreInPlace(site, role, backup, { backup: backup.id });
    const unnamed = site.cluster.run("backup restore", { role: role.name, inPlace: true, backup: backup.id });
    await refused(unnamed, /is a backup of role/, "a restore from another role that is not named");
    return this.#restoreInPlace(site, role, backup, { backup: backup.id, from: backup.role!.name });
  }

  async #restoreInPlace({ cluster }: Pair, role: Role, backup: Backup | undefined, input: InputOf<"backup restore">) {
    const paths = cluster.disksOf(role.name);
    const action = cluster.run("backup restore", { role: role.name, inPlace: true, ...input });
    if (backup === undefined) return refused(action, /is no backup/, "a restore without a backup").then(() => false);
    if (backup.isLost)
      return refused(action, /is missing|is damaged|is no backup/, "a restore of a lost backup").then(() => false);
    await action;
    for (const [name, path] of Object.entries(paths))
      if (name in backup.values) assert.equal(cluster.disksOf(role.name)[name], path, "a disk has left its storage");
      else this.#model.detached.set(path, role.disks[name]!);
    return this.#model.replace(role, disksFrom(backup), nowMs);
  }

  /** The last role that had a name returns, where it was or somewhere else. */
  async restoreDeleted(site: Pair, { first, second }: Step) {
    const name = this.#freeName(site, first);
    const backup = this.#model.backups.findLast((one) => one.site === site && name && one.role?.name === name);
    if (!backup || newestOf(this.#model.historyOf(site, backup.role))!.isLost) return false;
    const directory = second % 2 === 0 ? undefined : this.#newDirectory();
    const action = site.cluster.run("backup restore", { role: name, directory });
    if (!(await attempt(action, directory ? /^$/ : /exists already| is the | is in /))) return false;
    for (const other of site.roles) this.#disturb(other);
    for (const path of Object.values(site.cluster.disksOf(name!))) assert.ok(path.startsWith(directory ?? "/"));
    return void site.roles.push(Object.assign(backup.role!, { disks: disksFrom(backup) }));
  }

  async undo(site: Pair, { first }: Step) {
    await site.cluster.doDueWork();
    this.#compare(site);
    const role =
      pick(
        site.roles.filter(({ formers }) => formers.length > 0),
        first,
      ) ?? site.roles[0];
    if (!role) return false;
    const [former, action] = [role.formers.at(-1), site.cluster.run("backup undo", { role: role.name })];
    if (!former) return refused(action, /has no former data/, "an undo without former data").then(() => false);
    if (!(await attempt(action, former.isDisturbed ? /exists already| is the | is in |no file/ : /^$/))) return false;
    role.formers.pop();
    return this.#model.replace(role, former.disks, nowMs);
  }

  async discard(site: Pair, { first }: Step) {
    const role = pick(
      site.roles.filter(({ formers }) => formers.length > 0),
      first,
    );
    if (!role) return false;
    role.formers = [];
    return site.cluster.run("backup discard", { role: role.name });
  }

  /** A third cluster rehearses the recovery of one run, and makes backups of its own in the same target. */
  async rehearse(site: Pair, { first, second }: Step) {
    const model = this.#model;
    const configuration = pick(model.historyOf(site, null), first);
    const run = model.backups.filter((one) => one.run === configuration?.run);
    if (!configuration?.run || this.#sites.length > 2 || this.#wasDamaged.has(site)) return false;
    const fresh = await this.#addSite("c");
    const before = new Date(run.at(-1)!.afterMs).toISOString();
    const choice = second % 2 === 0 ? { backup: configuration.id } : { before, fromCluster: site.id };
    const directory = run.length > 1 ? this.#newDirectory() : undefined;
    await fresh.cluster.run("backup restore", { all: true, ...choice, directory });
    assert.deepEqual(fresh.cluster.status.jobs, [], "a rehearsal runs the jobs of its original");
    await fresh.cluster.run("backup job add", { name: "nightly", all: true, at: [], keepLast: KEEP_LAST });
    for (const one of run) if (one.role) fresh.roles.push({ name: one.label, disks: disksFrom(one), formers: [] });
    this.#compare(fresh);
    for (const role of fresh.roles) this.#fill(fresh, role, "disk0");
    return this.backUp(fresh);
  }
}
