import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../../src/lab/lab.ts";
import type { LastBackup } from "../../../src/model/backups/records.ts";
import { quoteCommandLine } from "../../../src/model/text/command-line.ts";
import type { VmSnapshot, VmView } from "../../../src/model/vms/requests.ts";
import { vmSockets } from "../../../src/model/vms/spec.ts";
import { checkSafety } from "../../support/safety.ts";
import { shWith } from "../../support/sh.ts";
import { until } from "../../support/until.ts";
import type { Backups } from "./backups.ts";

const GUEST_IO = fileURLToPath(new URL("../../matrix/programs/guest-io.py", import.meta.url));
const sh = shWith({ limitMs: 600_000, stopsAtError: true });

/** Restores a guest's first disk as the reference describes it, with restic and qemu-img alone. @returns its SHA-256 */
export function digestByHand(host: LabHost, resticCommand: string, id: string): Promise<string> {
  return sh(
    host,
    `cd $(mktemp -d); ${resticCommand} --no-lock -q restore --tag backup=${id},part=0 latest --target . >&2
    last=$(ls disk0.*.qcow2 2> /dev/null | tail -n 1)
    [ -z "$last" ] || { qemu-img convert -f qcow2 -O raw $last whole; mv whole disk0.raw; }
    sha256sum < disk0.raw; rm -r $PWD`,
  );
}

/** A guest without a system in a lab. The test writes to its one disk in its place, so it knows when that is still. */
export class BareGuest {
  readonly name: string;
  readonly #backups: Backups;

  constructor(backups: Backups, name: string) {
    [this.#backups, this.name] = [backups, name];
  }

  /** @param place options of `vm create` */
  static async create(backups: Backups, name: string, place: string, size = "32M"): Promise<BareGuest> {
    await backups.muster(`vm create ${name} ${place} --size ${size} --memory 32M --timeout 10m`);
    await backups.muster(`role set ${name} FailoverThreshold=1000`);
    return new BareGuest(backups, name);
  }

  view(): Promise<VmView> {
    return this.#backups.ask(`/v1/machines/${this.name}`);
  }

  snapshots(): Promise<VmSnapshot[]> {
    return this.#backups.ask(`/v1/machines/${this.name}/snapshots`);
  }

  async untilOnline(notOn = ""): Promise<void> {
    const isOnline = ({ state, ownerNode }: VmView): boolean => state === "Online" && ownerNode !== notOn;
    const options = { everyMs: 500, limitMs: 600_000, ignoresErrors: true };
    await until(`${this.name} is online`, async () => isOnline(await this.view()), options);
  }

  /** Its node, and its disk as QEMU's tools take it. */
  async place(): Promise<{ host: LabHost; image: string; view: VmView }> {
    const view = await this.view();
    const { source, format } = view.hardware!.disks[0]!;
    const host = this.#backups.cluster.host(view.state === "Online" ? view.ownerNode! : this.#backups.node);
    return { host, view, image: `-f ${format} ${source}` };
  }

  /** @param commands of qemu-io @returns the command line that runs them in the running guest, and flushes */
  async ioCommand(commands: readonly string[]): Promise<string> {
    const { control } = vmSockets((await this.view()).hardware!.uuid);
    return quoteCommandLine(["python3", GUEST_IO, control, ...commands, "flush"]);
  }

  async io(...commands: readonly string[]): Promise<void> {
    const { host, image, view } = await this.place();
    if (view.state === "Online") return void (await sh(host, await this.ioCommand(commands)));
    await sh(host, `qemu-io -t none -d unmap ${quoteCommandLine(commands.flatMap((one) => ["-c", one]))} ${image}`);
  }

  /** Of all bytes of its disk. */
  async digest(): Promise<string> {
    const { host, image } = await this.place();
    return sh(host, `f=$(mktemp); qemu-img convert -U -T none ${image} $f; sha256sum < $f; rm $f`);
  }

  async backUp(options = ""): Promise<LastBackup> {
    await this.#backups.muster(`backup run nightly --roles ${this.name} --timeout 10m ${options}`);
    return (await this.#backups.until(this.name, "is done", () => true)).last!;
  }

  async checkByHand(id: string, digest: string): Promise<void> {
    const { cluster, node, resticCommand } = this.#backups;
    const found = await digestByHand(cluster.host(node), resticCommand, id);
    checkSafety("lost write", () => assert.equal(found, digest, `backup ${id} of ${this.name} has other bytes`));
  }

  /** @param place options of `backup restore` */
  async checkCopy(id: string, digest: string, place = ""): Promise<void> {
    const copy = new BareGuest(this.#backups, `copy-${id}`);
    await this.#backups.muster(`backup restore ${this.name} --backup ${id} --as ${copy.name} ${place} --timeout 10m`);
    const found = await copy.digest();
    checkSafety("lost write", () => assert.equal(found, digest, `the copy of backup ${id} has other bytes`));
    await this.#backups.muster(`vm delete ${copy.name} --delete-files --timeout 10m`);
  }
}
