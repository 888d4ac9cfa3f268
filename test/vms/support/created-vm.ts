import { Qmp } from "../../../src/drivers/qemu/qmp.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import type { ResourceView } from "../../../src/model/views.ts";
import type { VmView } from "../../../src/model/vms/requests.ts";
import { vmSockets } from "../../../src/model/vms/spec.ts";
import { sh } from "../../support/sh.ts";
import { untilWith } from "../../support/until.ts";
import { GuestClient } from "./guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./guest.ts";
import { BRIDGE } from "./site.ts";
import type { VmSite } from "./site.ts";
import { nextHost } from "./trial.ts";

/** Emulated processors need minutes to boot through Secure Boot on a busy machine. */
const until = untilWith({ limitMs: 600_000 });

export const POLLING = { everyMs: 100, ignoresErrors: true };

/** A machine that `muster vm create` has made. Unlike a `Trial`, it leaves QEMU's control socket free. */
export class CreatedVm {
  readonly site: VmSite;
  readonly name: string;
  readonly guest: GuestClient;

  constructor(site: VmSite, name: string, address: string) {
    [this.site, this.name, this.guest] = [site, name, new GuestClient(site.lab.client, address)];
  }

  /** The test guest with an ext4 disk. @param place such as "--volume data" */
  static async linux(site: VmSite, name: string, address: string, place: string): Promise<CreatedVm> {
    const [vm, image, { kernel, initrd }] = [
      new CreatedVm(site, name, address),
      `${site.shared}/${name}.raw`,
      await testGuest(),
    ];
    await sh(site.lab.client, `mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${image} 64M`);
    const boot = `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${address}/24`)}'`;
    await vm.muster(`vm create ${name} ${place} --image ${image} --bridge ${BRIDGE} --memory ${GUEST_MEMORY}M ${boot}`);
    await site.muster("resource", "set", `${name} machine`, "RestartThreshold=100");
    await site.muster("role", "set", name, "FailoverThreshold=100");
    await vm.guest.untilReady();
    return vm;
  }

  /** @param line without `muster` */
  muster(line: string): Promise<string> {
    return this.site.muster(...parseCommandLine(line));
  }

  /** Everything that the command prints on this node. */
  async try(line: string, node = this.site.witness): Promise<{ code: number | null; text: string }> {
    const { code, stdout, stderr } = await this.site.cluster.try(node, ...parseCommandLine(line));
    return { code, text: stdout + stderr };
  }

  view(node = this.site.witness): Promise<VmView> {
    return this.site.cluster.api(node).get(`/v1/machines/${this.name}`);
  }

  async values(node = this.site.witness): Promise<ResourceView["privateProperties"]> {
    return (await this.site.cluster.api(node).get<ResourceView>(`/v1/resources/${this.name}%20machine`))
      .privateProperties;
  }

  async owner(): Promise<string> {
    return (await this.view()).ownerNode!;
  }

  async migrate(): Promise<void> {
    await this.muster(`role move ${this.name} --to ${nextHost(await this.owner())} --migration live`);
  }

  /** The path by which the test reaches a socket of the machine's QEMU. */
  async socket(kind: "control" | "serial"): Promise<string> {
    const { hardware, ownerNode } = await this.view();
    return `/proc/${this.site.lab.host(ownerNode!).initProcessId}/root${vmSockets(hardware!.uuid)[kind]}`;
  }

  async withQemu<Value>(body: (qmp: Qmp) => Promise<Value>): Promise<Value> {
    const qmp = await Qmp.connect(await this.socket("control"), 30_000);
    return body(qmp).finally(() => qmp.close());
  }

  /** Waits until a script in the guest prints this. */
  async untilGuest(script: string, wanted: string): Promise<void> {
    let found: string | null = null;
    const check = async (): Promise<boolean> => (found = await this.guest.attempt(script, 5_000)) === wanted;
    await until(() => `'${script}' prints '${wanted}' in the guest, and not '${found}'`, check, {
      ...POLLING,
      everyMs: 500,
    });
  }

  async untilRebooted(bootId: string): Promise<void> {
    await this.untilGuest(`grep -cv ${bootId} /proc/sys/kernel/random/boot_id`, "1");
  }
}
