import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { readKernelFileOrNull } from "../../../src/platform/kernel-file.ts";
import { ROLE_SLICE_DIRECTORY } from "../../../src/platform/role-slice.ts";
import { reportViolation } from "../../support/safety.ts";

const HERE = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const POLL_MS = 10;

/** Muster runs as it is installed: by its own unit. @param root the directory of its build */
export function installUnit(host: LabHost, root = HERE("../../.."), unit = "muster"): void {
  const command = `${process.execPath} --disable-warning=ExperimentalWarning ${join(root, "bin/muster.js")}`;
  const built = process.env["MUSTER_BUILT"];
  const text = readFileSync(HERE(`../../../packaging/${unit}.service`), "utf8")
    .replaceAll("/usr/bin/muster", command)
    .replace("[Service]", `[Service]${built === undefined ? "" : `\nEnvironment=MUSTER_BUILT=${built}`}`);
  writeFileSync(inHost(host, `/etc/systemd/system/${unit}.service`), text);
}

/** A unit with these lines in its section [Service]. */
export function writeUnit(host: LabHost, name: string, ...lines: readonly string[]): void {
  const path = inHost(host, `/etc/systemd/system/${name}`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `[Service]\n${lines.join("\n")}\n`);
}

/** A file of a host that is on, as it is seen from outside. */
export function inHost(host: LabHost, path: string): string {
  return join(`/proc/${host.initProcessId}/root`, path);
}

/** Looks all the time on how many hosts a service has a process. */
export class UnitCopies {
  readonly #hosts: readonly LabHost[];
  readonly #unit: string;
  readonly #timer: NodeJS.Timeout;
  most = 0;

  constructor(lab: Lab, unit: string) {
    this.#hosts = lab.hosts;
    this.#unit = unit;
    this.#timer = setInterval(() => {
      const hosts = this.now();
      if (hosts.length > Math.max(1, this.most)) reportViolation("two owners", `${unit} runs on ${hosts.join(", ")}`);
      this.most = Math.max(this.most, hosts.length);
    }, POLL_MS);
  }

  now(): readonly string[] {
    return this.#hosts.filter((host) => host.isOn && this.#runsOn(host)).map(({ name }) => name);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #runsOn(host: LabHost): boolean {
    // A copy that the cluster did not start is outside the slice of the roles. Each template has a slice of its own.
    const system = dirname(ROLE_SLICE_DIRECTORY);
    try {
      return [ROLE_SLICE_DIRECTORY, system, `${system}/system-${this.#unit.split("@")[0]}.slice`].some((slice) =>
        readKernelFileOrNull(inHost(host, `${slice}/${this.#unit}.service/cgroup.procs`)),
      );
    } catch (error) {
      // The host can lose its power between two of the reads.
      if (host.isOn) throw error;
      return false;
    }
  }
}
