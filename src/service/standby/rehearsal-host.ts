import { existsSync, realpathSync } from "node:fs";
import { readFile, truncate, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import type { RehearsalCable } from "../../core/index.ts";
import { run, script } from "../../drivers/backups/programs.ts";
import type { Program } from "../../drivers/backups/programs.ts";
import { PODMAN } from "../../drivers/containers/images.ts";
import { isVersion6 } from "../../model/networks/addresses.ts";
import { REPLICAS_ROOT } from "../../model/replicas/postgresql.ts";
import type { Endpoint } from "../../model/status/client-checks.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { VOLUMES_ROOT } from "../../model/storage/volumes.ts";
import { hangSignal } from "../../platform/clock.ts";
import { askHttp } from "../../platform/http-client.ts";
import { packageUrl, programPath } from "../../platform/programs.ts";
import { ROLE_SLICE, Weight } from "../../platform/role-slice.ts";
import { isInstalled, TOOL_PATH } from "../../platform/run.ts";
import { SPOOL_PARENT } from "../backups/spool.ts";
import { DIRECTORY_DEFAULT, PUBLIC_SOCKET } from "../directory/cluster-files.ts";
import { BOOT, CLIENT, ENTER, INSIDE, LINK_IMAGES, NODE_IMAGES, UNSHARE } from "./rehearsal-scripts.ts";

/**
 * The host of a rehearsal: namespaces with the node's programs, settings and addresses, and a client at the other end
 * of its cables. No cable, device or write leads to the node. Errors are clauses.
 */

export interface HostPlan {
  /** It has the directory `repository`, and gets the images of the disks. */
  readonly directory: string;
  /** The size of the file system that takes all other writes. */
  readonly workBytes: number;
  readonly diskBytes: readonly number[];
  readonly memoryBytes: number;
  readonly cables: readonly RehearsalCable[];
  /** The node's own data, which the host must not see. */
  readonly hidden: readonly string[];
  readonly needsImages: boolean;
}

/** Where the host has the plan's repository. */
export const REPOSITORY = `${INSIDE}/repository`;

/** The directories that may be file systems of their own. Other mounts could be those of roles, and are not shown. */
const SYSTEM = "/ /etc /home /opt /srv /usr /usr/local /var /var/cache /var/lib /var/log /var/www".split(" ");
/** They begin empty. Podman cannot have its own overlays on another. */
const OWN = [DIRECTORY_DEFAULT, "/var/lib/containers", "/tmp", "/var/tmp"];
/** It could name a store of the node as that of the host. */
const STORAGE_SETTINGS = "/etc/containers/storage.conf";
const ALWAYS_HIDDEN = [...OWN, SPOOL_PARENT, REPLICAS_ROOT, VOLUMES_ROOT, STORAGE_SETTINGS, "/var/log/journal"];
/** They reach objects of the kernel that no namespace separates. */
const HIDDEN_PROGRAMS = ["drbdsetup", "drbdadm", "iscsiadm", "multipathd"];
const BOOT_LIMIT_MS = 300_000;
const ANSWER = { limitMs: 60_000, bytesMax: 256 * 1024 ** 2 } as const;
const CONNECT_LIMIT_S = 5;

export class RehearsalHost {
  /** The devices of the plan's disks. */
  readonly devices: readonly string[];
  readonly #processId: number;
  readonly #signal: AbortSignal;

  private constructor(processId: number, devices: readonly string[], signal: AbortSignal) {
    this.#processId = processId;
    this.devices = devices;
    this.#signal = signal;
  }

  /** Returns only when all processes and mounts of the host are gone. They also go when this process dies. */
  static async with<Result>(plan: HostPlan, signal: AbortSignal, work: (host: RehearsalHost) => Promise<Result>) {
    const images = plan.needsImages && isInstalled(PODMAN) ? await imageStore(signal) : null;
    const program = await prepare(plan, images, signal);
    const devices: string[] = [];
    const ready = Promise.withResolvers<void>();
    let processId: number | null = null;
    const onLine = (line: string): boolean => {
      const [word, value] = line.split(" ");
      if (word === "process") processId = Number(value);
      else if (word === "disk") devices.push(value!);
      else if (line === "ready") ready.resolve();
      else return false;
      return true;
    };
    const stop = new AbortController();
    const lost = new AbortController();
    const exited = run({ ...program, onLine }, stop.signal).then(
      () => lost.abort(new Error("its isolated host has stopped")),
      ({ message }: Error) => lost.abort(new Error(`its isolated host has failed: ${message}`)),
    );
    const either = AbortSignal.any([signal, lost.signal]);
    try {
      const booting = AbortSignal.any([either, hangSignal(BOOT_LIMIT_MS, "the start of its isolated host")]);
      booting.throwIfAborted();
      booting.addEventListener("abort", () => ready.reject(booting.reason), { once: true });
      await ready.promise;
      const host = new RehearsalHost(processId!, devices, either);
      if (images !== null) await host.run(...script(LINK_IMAGES));
      return await work(host);
    } catch (error) {
      either.throwIfAborted();
      throw error;
    } finally {
      // The first process of a namespace exits last, so its parent then shows that all are gone.
      if (processId === null || lost.signal.aborted || !kill(processId)) stop.abort();
      await exited;
    }
  }

  /** @returns its output @throws ProgramFailure */
  run(...command: readonly string[]): Promise<string> {
    const enter = [`--target=${this.#processId}`, "--mount", "--net", "--uts", "--ipc", "--pid", "--cgroup", "--"];
    const environment = { HOME: "/root", LC_ALL: "C.UTF-8" };
    return run({ command: ["nsenter", ...enter, ...command], environment }, this.#signal);
  }

  /** Runs the command of this release. @throws ProgramFailure */
  muster(...args: readonly string[]): Promise<string> {
    return this.run(process.execPath, "--disable-warning=ExperimentalWarning", programPath("command"), ...args);
  }

  /** Only for a path whose directory no role can have replaced with a link. */
  write(path: string, text: string): Promise<void> {
    return writeFile(this.#outside(path), text, { mode: 0o600, flag: "wx" });
  }

  /** The answer of the host's Cluster Service to a query. */
  async ask(path: string): Promise<string> {
    const request = { ...ANSWER, route: { socketPath: this.#outside(PUBLIC_SOCKET) }, signal: this.#signal };
    const { status, body } = await askHttp(new URL(path, "http://localhost"), request);
    if (status !== 200) throw new Error(`its cluster has answered ${path} with status ${status}`);
    return body.toString();
  }

  /** Whether the client can connect. */
  async reaches({ address, port }: Endpoint): Promise<boolean> {
    const connect = ["timeout", String(CONNECT_LIMIT_S), ...script(': <> "/dev/tcp/$1/$2"', address, String(port))];
    try {
      await this.run("nsenter", `--net=/run/netns/${CLIENT}`, "--", ...connect);
      return true;
    } catch {
      this.#signal.throwIfAborted();
      return false;
    }
  }

  #outside(path: string): string {
    return `/proc/${this.#processId}/root${path}`;
  }
}

function kill(processId: number): boolean {
  try {
    return process.kill(processId, "SIGKILL");
  } catch {
    return false;
  }
}

/** No registry can be reached, so the host reads the node's images. @returns null if it cannot */
async function imageStore(signal: AbortSignal): Promise<string | null> {
  const { store } = JSON.parse(await run({ command: [PODMAN, "info", "--format=json"] }, signal));
  return store.graphDriverName === "overlay" ? store.graphRoot : null;
}

/** Creates the images. @returns the program that becomes the host */
async function prepare(plan: HostPlan, images: string | null, signal: AbortSignal): Promise<Program> {
  const disks = plan.diskBytes.map((_, at) => `disk${at}.img`);
  for (const [at, name] of [...disks, "work.img"].entries()) {
    const path = `${plan.directory}/${name}`;
    await writeFile(path, "");
    await truncate(path, plan.diskBytes[at] ?? plan.workBytes);
    await run({ command: ["mkfs.ext4", "-q", "-m0", "-Elazy_itable_init=1,lazy_journal_init=1", path] }, signal);
  }
  const withSystemd = existsSync("/run/systemd/system") && existsSync("/sys/fs/cgroup/cgroup.controllers");
  const limits = ["Delegate=yes", `MemoryMax=${plan.memoryBytes}`, `CPUWeight=${Weight.Background}`, "TasksMax=15%"];
  const scope = ["--scope", "--quiet", "--collect", `--slice=${ROLE_SLICE}`, ...limits.map((one) => `-p${one}`)];
  const own = [fileURLToPath(packageUrl("")), dirname(process.execPath)].map((path) => realpathSync(path));
  const shown = [...own.map((path) => [path, path]), ...(images === null ? [] : [[images, NODE_IMAGES]])];
  return {
    command: withSystemd ? ["systemd-run", ...scope, "--", ...script(UNSHARE)] : script(UNSHARE),
    environment: {
      ENTER,
      BOOT,
      WITH_SYSTEMD: withSystemd ? "yes" : "",
      DIRECTORY: plan.directory,
      DISKS: disks.join("\n"),
      OWN: OWN.join("\n"),
      SHOWN: shown.map((pair) => pair.join("\t")).join("\n"),
      ...(await layersWithout(plan.hidden)),
      ...linksOf(plan.cables),
    },
  };
}

async function layersWithout(data: readonly string[]): Promise<{ LAYERS: string; HIDDEN: string }> {
  const mounts = (await readFile("/proc/self/mounts", "utf8")).split("\n").map((line) => line.split(" ")[1]);
  const programs = TOOL_PATH.split(":").flatMap((directory) => HIDDEN_PROGRAMS.map((name) => `${directory}/${name}`));
  // The disk of a role may hang, so only paths outside the others are resolved.
  const outermost = (paths: readonly string[]): string[] =>
    [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isAtOrBelow(path, other)));
  const present = outermost([...ALWAYS_HIDDEN, ...data, ...programs]).filter((path) => existsSync(path));
  // A link goes together with what it leads to.
  const real = present.flatMap((path) => [join(realpathSync(dirname(path)), basename(path)), realpathSync(path)]);
  const hidden = outermost(real);
  const layers = SYSTEM.filter((path) => mounts.includes(path) && !hidden.some((one) => isAtOrBelow(path, one)));
  const lines = hidden.map((path) => {
    const at = layers.findLastIndex((layer) => layer === "/" || isAtOrBelow(path, layer));
    return `${at} ${relative(layers[at]!, path)}`;
  });
  return { LAYERS: layers.join("\n"), HIDDEN: lines.join("\n") };
}

function linksOf(cables: readonly RehearsalCable[]): { NODE_LINKS: string; CLIENT_LINKS: string } {
  const up = (device: string, addresses: readonly string[]): string[] => [
    `link set dev ${device} up`,
    ...addresses.map((one) => `address add ${one} dev ${device}${isVersion6(one) ? " nodad" : ""}`),
  ];
  const node = cables.flatMap(({ adapter, node: addresses }, at) => [
    `link add name ${adapter} type veth peer name cable${at} netns ${CLIENT}`,
    ...up(adapter, addresses),
  ]);
  // For the address of a role that has a subnet of its own.
  const client = cables.flatMap((cable, at) => [
    ...up(`cable${at}`, cable.client),
    ...[...new Set(cable.client.map((one) => (isVersion6(one) ? "::/0" : "0.0.0.0/0")))].map(
      (all) => `route add ${all} dev cable${at} metric ${at + 1}`,
    ),
  ]);
  return { NODE_LINKS: [...up("lo", []), ...node].join("\n"), CLIENT_LINKS: [...up("lo", []), ...client].join("\n") };
}
