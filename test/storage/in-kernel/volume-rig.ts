import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { on, once } from "node:events";
import { createInterface } from "node:readline";
import { describeVolumes, snapshot } from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { VolumeView } from "../../../src/model/storage/volumes.ts";
import { quoteWord } from "../../../src/model/text/quote.ts";
import { Driver } from "../../unit/core/driver.ts";
import { shHere, succeeds, until } from "./support.ts";
import { DISKS } from "./volume-node.ts";
import type { FromNode, ToNode } from "./volume-node.ts";

/** Three nodes in one kernel, each with its own network and mounts. The real core stands in for the log. */

const driver = Driver.started(3, true);

/** By the services of all nodes. */
export const logged: string[] = [];

const NODE_SCRIPT = `
mount -t tmpfs run /run; mount -t tmpfs volumes /ClusterStorage; mount -t sysfs sysfs /sys
echo; exec sleep infinity`;

export class VolumeNode {
  readonly id: number;
  readonly name: string;
  #enter: string[] = [];
  #service: ChildProcess | null = null;

  constructor(id: number) {
    this.id = id;
    this.name = `node${id}`;
  }

  async boot(): Promise<void> {
    const holder = spawn("unshare", ["--mount", "--net", "sh", "-ec", NODE_SCRIPT]);
    await once(holder.stdout, "data");
    this.#enter = ["--target", String(holder.pid), "--mount", "--net"];
    await shHere(`ip link add ${this.name} type veth peer name eth0 netns ${holder.pid}`);
    await this.sh(`ip address add 10.0.0.${this.id}/24 dev eth0; ip link set eth0 up; ip link set lo up`);
    await this.plug();
    await this.startService();
  }

  async startService(): Promise<void> {
    const args = [...this.#enter, process.execPath, process.argv[1]!, String(this.id)];
    const service = spawn("nsenter", args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    for await (const [message] of on(service, "message")) if ("isReady" in message) break;
    this.#service = service.on("message", (message: FromNode) => this.#hear(message));
    if (driver.up.has(this.id)) return distribute();
    driver.up.add(this.id);
    driver.view({ inventories: false });
    driver.inventory(this.id, []);
    distribute();
  }

  /** Its service is gone, and the others remove it. Its kernel continues with what it has. */
  lose(): void {
    this.#service!.removeAllListeners("message").kill("SIGKILL");
    this.#service = null;
    driver.down(this.id);
    distribute();
  }

  unplug(): Promise<string> {
    return shHere(`ip link set ${this.name} nomaster`);
  }

  plug(): Promise<string> {
    return shHere(`ip link set ${this.name} master lan up`);
  }

  /** What a power-off does to a coordinator. */
  async killServers(): Promise<void> {
    await this.sh(`for directory in /run/muster-volumes/*; do
      namespace=muster-\${directory##*/}-server
      ip -netns $namespace link delete muster-volume; kill -KILL $(ip netns pids $namespace)
      echo 0 > $directory/nfsd/threads
    done; umount --lazy /ClusterStorage/.coordinator/*`);
  }

  sh(script: string): Promise<string> {
    return shHere(this.#inside(script));
  }

  succeeds(script: string): Promise<boolean> {
    return succeeds(this.#inside(script));
  }

  /** Starts Python, which keeps its files open. The result runs one line, and returns its value or its error. */
  python(): ((line: string) => Promise<string>) & { readonly process: ChildProcess } {
    const child = spawn("nsenter", [...this.#enter, "python3", "-uc", PYTHON], { stdio: ["pipe", "pipe", "inherit"] });
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const run = async (line: string): Promise<string> => {
      child.stdin.write(`${line}\n`);
      return String((await lines.next()).value);
    };
    return Object.assign(run, { process: child });
  }

  send(message: ToNode): void {
    this.#service?.send(message);
  }

  #inside(script: string): string {
    return `nsenter ${this.#enter.join(" ")} sh -ec ${quoteWord(script)}`;
  }

  #hear(message: FromNode): void {
    if ("line" in message) {
      logged.push(message.line);
      return console.log(`${this.name}: ${message.line}`);
    }
    if ("report" in message) driver.step({ kind: "volumes", from: driver.member(this.id), ...message.report });
    else if ("effect" in message) {
      if (message.failure !== null) console.log(`${this.name}: ${message.failure}`);
      driver.answer(message.effect, message.failure === null ? undefined : "failed", message.failure ?? "");
    }
    distribute();
  }
}

const PYTHON = `
import errno, fcntl, os, sqlite3, struct, sys
for line in sys.stdin:
    try: print(eval(line))
    except OSError as error: print(errno.errorcode[error.errno])
    except Exception as error: print(repr(error))`;

export const nodes = [1, 2, 3].map((id) => new VolumeNode(id));

function distribute(): void {
  const state = snapshot(driver.state);
  for (const node of nodes) node.send({ state });
  for (const effect of driver.orders.splice(0)) nodes[effect.node - 1]!.send({ effect });
}

export function command(one: Command): void {
  const { error } = driver.command(one).outcome!;
  if (error !== null) throw new Error(error.message);
  distribute();
}

/** The resource fails, and is restarted on its node. */
export function fail(resource: string): void {
  command({ verb: "resource.set", resource, properties: { RestartDelay: 0 } });
  driver.fails(resource);
  driver.step({ kind: "due" });
  distribute();
}

export function volumeOf(name: string): VolumeView {
  return describeVolumes(driver.state).find((one) => one.name === name)!;
}

/** Waits until the volume is active on every node that is up. @returns its coordinator, then the other nodes */
export async function untilActive(name: string): Promise<[VolumeNode, VolumeNode, VolumeNode]> {
  const isActive = (): boolean =>
    volumeOf(name).nodes.filter(({ state }) => state === "Active").length === driver.up.size;
  await until(`${name} is active`, isActive).catch((error: Error) => {
    throw new Error(`${error.message}: ${JSON.stringify(volumeOf(name))}`);
  });
  const first = nodes.find((node) => node.name === volumeOf(name).coordinator)!;
  return [first, ...nodes.filter((node) => node !== first)] as [VolumeNode, VolumeNode, VolumeNode];
}

/** @param disks by the name of each, its device */
export async function setUp(disks: Readonly<Record<string, string>>): Promise<void> {
  await shHere(
    "modprobe -a vxlan macvlan nfsv4; mkdir -p /ClusterStorage; ip link add lan type bridge; ip link set lan up",
  );
  for (const [name, device] of Object.entries(disks)) {
    await shHere(`mkfs.ext4 -q ${device}; mkdir -p ${DISKS}/${name}; mount ${device} ${DISKS}/${name}`);
    command({ verb: "disk.add", name, id: name, driver: "scsi" });
  }
  await Promise.all(nodes.map((node) => node.boot()));
}
