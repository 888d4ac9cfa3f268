import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { readOutcome, writeIscsiSettings } from "../../../src/model/storage/iscsi.ts";
import type { IscsiDisk, IscsiSettings, IscsiTarget } from "../../../src/model/storage/iscsi.ts";
import { privateValuesOf } from "../../../src/monitor/resource-type.ts";
import type { PrivateValues, Remedy, ResourceContext } from "../../../src/monitor/resource-type.ts";
import { runTool } from "../../../src/platform/run.ts";
import { iscsiTargetServer as type } from "../../../src/resources/iscsi-target/index.ts";
import { shHere, succeeds, until } from "./support.ts";

/** Roles with an iSCSI Target Server, driven as a resource monitor does it, and initiators, all in one kernel. */

export const MIB = 1_048_576;
export const iqnOf = (name: string): string => `iqn.2026-01.lab.muster:${name}`;

export function targetOf(name: string, more: Partial<IscsiTarget> = {}): IscsiTarget {
  const initiators = ["a", "b"].map(iqnOf);
  return { name, iqn: iqnOf(name), initiators, chapUser: null, mutualUser: null, secretVersion: 0, ...more };
}

export function diskOf(name: string, target: string, more: Partial<IscsiDisk> = {}): IscsiDisk {
  const serial = Buffer.from(`${target}/${name}`).toString("hex").padEnd(32, "7");
  return { name, target, lun: 0, sizeBytes: 4 * MIB, serial, isThin: false, ...more };
}

export class Role {
  readonly path: string;
  readonly address: string;
  memo = "";
  trouble: string | null = null;
  failure: string | null = null;
  remedy: Remedy | null = null;
  readonly #device: string;
  #values: PrivateValues = {};
  #settings: IscsiSettings = { targets: [], disks: [], secrets: new Map() };
  #state: unknown = null;
  #timer: NodeJS.Timeout | undefined;
  readonly #context: ResourceContext;

  constructor(name: string, device: string, address: string) {
    [this.path, this.address, this.#device] = [`/srv/${name}`, address, device];
    const providers = [
      { type: "Physical Disk", privateProperties: { MountPoint: this.path } },
      { type: address.includes(":") ? "IPv6 Address" : "IP Address", privateProperties: { Address: address } },
    ];
    const context = {
      clusterId: "test",
      resource: { id: name },
      providers: providers.map((resource) => ({ resource, isOnline: true })),
      log: console.log,
      mayStart: () => undefined,
      setMemo: (text: string) => (this.memo = text),
      noteRemainder: (remedy: Remedy | null) => (this.remedy = remedy),
      signalFailure: (reason: string) => (this.failure = reason),
      signalEmbeddedFailure: (reason: string | null) => (this.trouble = reason),
    };
    this.#context = Object.defineProperty(context, "values", { get: () => this.#values }) as never;
  }

  /** Starts on an empty disk. */
  async create(settings: Partial<IscsiSettings>, mkfs = "mkfs.ext4 -qF"): Promise<void> {
    await shHere(`${mkfs} ${this.#device}; mkdir -p ${this.path}`);
    this.set({ targets: [], disks: [], secrets: new Map(), ...settings });
    await this.start();
    assert.equal(this.trouble, null);
  }

  set(settings: Partial<IscsiSettings>): void {
    this.#settings = { ...this.#settings, ...settings };
    this.#values = privateValuesOf(type, writeIscsiSettings(this.#settings), { isGated: true });
  }

  /** Waits for the confirmation. @returns the states of the targets, followed by those of the disks */
  async change(settings: Partial<IscsiSettings>): Promise<string[]> {
    this.set(settings);
    await until("the change is confirmed", () => readOutcome(this.#values, this.memo, 0).state !== "Pending");
    const { targets, disks } = this.#settings;
    return [...targets, ...disks].map((_, at) => readOutcome(this.#values, this.memo, at).state);
  }

  async start(): Promise<void> {
    [this.trouble, this.failure] = [null, null];
    await shHere(`mountpoint -q ${this.path} || mount ${this.#device} ${this.path}`);
    this.#state = await type.open!(this.#context);
    await type.online(this.#context, this.#state);
    this.#timer = setInterval(() => type.looksAlive!(this.#context, this.#state), 200);
  }

  /** From now on it saves nothing until it stops. */
  async stopChecks(): Promise<void> {
    clearInterval(this.#timer);
    await (this.#state as { work: unknown } | null)?.work;
  }

  /** The unmount fails if the kernel still has a file open. */
  async stop(): Promise<void> {
    await this.stopChecks();
    if (this.#state === null) return;
    await type.offline!(this.#context, this.#state);
    assert.equal(await type.clear!(this.#context, this.#state), null);
    assert.equal(this.remedy, null);
    this.#state = null;
    await shHere(`umount ${this.path}`);
  }

  /** As when its monitor is killed. */
  async kill(): Promise<void> {
    await this.stopChecks();
    this.#state = null;
    const { code, errors } = await runTool(this.remedy!.command, this.remedy!.words, 60_000);
    assert.equal(code, 0, errors);
    await shHere(`umount ${this.path}`);
  }

  /** The next start has only what has reached the device by now. */
  async crash(): Promise<void> {
    await this.stopChecks();
    await shHere(`dd if=${this.#device} of=/tmp/image bs=1M iflag=direct conv=sparse status=none`);
    await this.kill();
    await shHere(`dd if=/tmp/image of=${this.#device} bs=1M oflag=direct status=none`);
  }
}

export async function startInitiators(): Promise<void> {
  await shHere(`
    modprobe -a iscsi_tcp sd_mod sg; mkdir -p /etc/iscsi /run/lock/iscsi
    echo InitiatorName=${iqnOf("default")} > /etc/iscsi/initiatorname.iscsi
    setsid --fork iscsid --foreground < /dev/null > /var/log/iscsid.log 2>&1
    for name in a b c; do
      iscsiadm -m iface -I $name -o new
      iscsiadm -m iface -I $name -o update -n iface.initiatorname -v ${iqnOf("$name")}
    done`);
}

/** @param auth settings below node.session.auth @returns whether the login succeeded */
export async function logIn(
  initiator: string,
  { address }: Role,
  target: string,
  auth: Readonly<Record<string, string>> = {},
): Promise<boolean> {
  const portal = address.includes(":") ? `[${address}]` : address;
  const node = `iscsiadm -m node -T ${iqnOf(target)} -p ${portal}:3260,1 -I ${initiator}`;
  const settings = Object.entries(auth).map(([name, value]) => `-n node.session.auth.${name} -v ${value}`);
  await shHere(`${node} -o new; ${node} -o update -n node.session.initial_login_retry_max -v 1 ${settings.join(" ")}`);
  return succeeds(`${node} --login`);
}

export async function logOut(): Promise<void> {
  await succeeds("iscsiadm -m session --logout");
}

/** @returns null if the session has no such LUN */
export function findDevice(initiator: string, target: string, lun: number): string | null {
  const names = (path: string): string[] => (existsSync(path) ? readdirSync(path) : []);
  for (const session of names("/sys/class/iscsi_session").map((one) => `/sys/class/iscsi_session/${one}`)) {
    const is = (name: string, value: string): boolean => readFileSync(`${session}/${name}`, "utf8").trim() === value;
    if (!is("initiatorname", iqnOf(initiator)) || !is("targetname", iqnOf(target))) continue;
    const host = names(`${session}/device`).find((one) => one.startsWith("target"));
    const [block] = names(`${session}/device/${host}/${host?.slice("target".length)}:${lun}/block`);
    if (block !== undefined && existsSync(`/dev/${block}`)) return `/dev/${block}`;
  }
  return null;
}

export async function deviceOf(initiator: string, target: string, lun = 0): Promise<string> {
  await until(`${initiator} has LUN ${lun} of ${target}`, () => findDevice(initiator, target, lun) !== null);
  const device = findDevice(initiator, target, lun)!;
  await until(`${device} is ready`, () => succeeds(`sg_turs ${device}`));
  return device;
}

export async function connect(initiator: string, role: Role, target: string): Promise<string> {
  assert.ok(await logIn(initiator, role, target), `${initiator} cannot log in to ${target}`);
  return deviceOf(initiator, target);
}

/** Waits for the session, and takes pending unit attentions first. */
export async function persist(device: string, text: string): Promise<string> {
  await until(`${device} answers`, () => succeeds(`sg_turs ${device} || [ $? = 24 ]`));
  return shHere(`sg_persist --no-inquiry ${text} ${device}`);
}

/** Such as "0xa 0xb, held by 0xa: Write Exclusive". */
export async function reservationsOf(device: string): Promise<string> {
  const keys = [...(await persist(device, "--read-keys")).matchAll(/^ +(0x\w+)$/gm)].map(([, key]) => key);
  const [, holder, kind] = /Key=(\w+).*type: ([^\n]+)/s.exec(await persist(device, "--read-reservation")) ?? [];
  return `${keys.sort().join(" ")}${holder === undefined ? "" : `, held by ${holder}: ${kind}`}`;
}
