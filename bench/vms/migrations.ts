import { randomBytes } from "node:crypto";
import { qemuArguments } from "../../src/drivers/qemu/arguments.ts";
import { qemuCapabilities } from "../../src/drivers/qemu/capabilities.ts";
import { tapName } from "../../src/drivers/qemu/devices.ts";
import type { Qmp } from "../../src/drivers/qemu/qmp.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import { vmSockets, vmSpecOf } from "../../src/model/vms/spec.ts";
import { monotonicMs } from "../../src/platform/clock.ts";
import { sh } from "../../test/storage/rounds/commands.ts";
import { BRIDGE } from "../../test/vms/support/site.ts";
import type { VmSite, TestVm } from "../../test/vms/support/site.ts";
import { connectWhenThere, eventOf, untilRunning } from "./watch.ts";

export interface Timing {
  /** From the source's STOP to the target's RESUME. */
  readonly standstillMs: number;
  /** From the request to the target's RESUME. */
  readonly durationMs: number;
}

const PORT = 49_300;
const KEYS = "/run/bench-keys";
/** Bytes per second that no lab reaches. Muster sets no limit either. */
const UNLIMITED = 2 ** 40;

/** Includes the start of the target's QEMU. */
export async function musterMigration(site: VmSite, { name, uuid }: TestVm): Promise<Timing> {
  const { ownerNode } = await site.cluster.untilOnline(site.witness, name);
  const target = site.lab.hosts.find((host) => host.name !== ownerNode)!;
  const { control } = vmSockets(uuid);
  const source = await connectWhenThere([site.lab.host(ownerNode!)], control);
  const begunMs = monotonicMs();
  const [stoppedMs, resumedMs] = await Promise.all([
    eventOf(source, "STOP"),
    untilRunning([target], control),
    site.send("POST", `/groups/${name}/move`, { node: target.name, migration: "live" }),
  ]);
  source.close();
  return { standstillMs: resumedMs - stoppedMs, durationMs: resumedMs - begunMs };
}

/** The same guest and hardware without a cluster. Its target is started beforehand, and resumes by itself. */
export class PlainVm {
  readonly #site: VmSite;
  readonly #vm: TestVm;
  readonly #key = randomBytes(32).toString("hex");
  #running!: { readonly host: LabHost; readonly qmp: Qmp };

  private constructor(site: VmSite, vm: TestVm) {
    this.#site = site;
    this.#vm = vm;
  }

  static async start(site: VmSite, vm: TestVm): Promise<PlainVm> {
    const plain = new PlainVm(site, vm);
    const host = site.lab.hosts[0]!;
    plain.#running = { host, qmp: await plain.#launch(host, null) };
    await vm.guest.untilReady();
    return plain;
  }

  async migrate(): Promise<Timing> {
    const source = this.#running;
    const host = this.#site.lab.hosts.find((one) => one !== source.host)!;
    const target = await this.#launch(host, "defer");
    const uri = `tcp:${host.addresses[0]!.ipv4}:${PORT}`;
    await secure(target, { id: "in", endpoint: "server" });
    await secure(source.qmp, { id: "out", endpoint: "client", username: "qemu" });
    await target.execute("migrate-incoming", { uri });
    const begunMs = monotonicMs();
    const [stoppedMs, resumedMs] = await Promise.all([
      eventOf(source.qmp, "STOP"),
      eventOf(target, "RESUME"),
      source.qmp.execute("migrate", { uri }),
    ]);
    await this.stop();
    this.#running = { host, qmp: target };
    return { standstillMs: resumedMs - stoppedMs, durationMs: resumedMs - begunMs };
  }

  async stop(): Promise<void> {
    const { qmp } = this.#running;
    await qmp.execute("quit").catch(() => undefined);
    qmp.close();
  }

  async #launch(host: LabHost, incoming: string | null): Promise<Qmp> {
    const spec = vmSpecOf(this.#vm.values);
    const { directory, control } = vmSockets(spec.uuid);
    const { version, hasKvm } = await qemuCapabilities();
    const launch = {
      name: "plain",
      version,
      hasKvm,
      user: { userId: 65_534, groupId: 65_534 },
      fileOf: (path: string) => ({ path, isDevice: false, checksCaller: false, isDirect: false }),
      incoming,
      bootOrder: spec.disks.map(({ name }) => name),
    };
    await sh(host, `rm -rf ${directory}; mkdir -p ${directory} ${KEYS}; echo qemu:${this.#key} > ${KEYS}/keys.psk`);
    const args = qemuArguments(spec, launch).filter((word) => word !== "-S");
    host.spawn(["qemu-system-x86_64", ...args], { detached: true, stdio: "ignore" }).unref();
    const qmp = await connectWhenThere([host], control);
    await sh(host, `ip link set ${tapName(spec, spec.networks[0]!)} master ${BRIDGE} up`);
    return qmp;
  }
}

async function secure(qmp: Qmp, credentials: { id: string; endpoint: string; username?: string }): Promise<void> {
  await qmp.execute("object-add", { "qom-type": "tls-creds-psk", dir: KEYS, ...credentials });
  await qmp.execute("migrate-set-parameters", { "tls-creds": credentials.id, "max-bandwidth": UNLIMITED });
}
