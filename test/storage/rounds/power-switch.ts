import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { LabCluster } from "../../lab/support/cluster.ts";
import { sh, until } from "./commands.ts";

const POLL_MS = 50;
/** The exit code of "status" for a machine that is off. */
const OFF = 2;

/** It passes each request to {@link PowerSwitch} as a file, which no fault of the network affects. */
const AGENT = `#!/bin/sh
while IFS='=' read -r name value; do case $name in action) action=$value;; plug) plug=$value;; esac; done
if [ $action = metadata ]; then
  echo '<parameter name="plug"/><action name="status"/><action name="off"/><action name="on"/>'
  exit
fi
read -r id < /proc/sys/kernel/random/uuid
cd /var/lib/muster/power
: > request.$id.$action.$plug
until [ -e answer.$id ]; do sleep 0.1; done
read -r code < answer.$id
exit $code
`;

/** The power supply of a lab, with a fence agent for it on each node. */
export class PowerSwitch {
  readonly #lab: Lab;
  /** Which boot of which host has been informed that another host is on. */
  readonly #seen = new Set<string>();
  /** Hosts that the agent has switched off, and not yet on again. */
  readonly #resetting = new Set<string>();

  private constructor(lab: Lab) {
    this.#lab = lab;
    for (const host of lab.hosts) mkdirSync(directoryOf(host));
    setInterval(() => lab.hosts.forEach((host) => this.#serve(host)), POLL_MS).unref();
  }

  static async install(cluster: LabCluster): Promise<PowerSwitch> {
    const power = new PowerSwitch(cluster.lab);
    for (const host of cluster.lab.hosts)
      await sh(host, "cd /usr/sbin; cat > fence_lab; chmod +x fence_lab; sync -f .", { input: AGENT });
    for (const { name } of cluster.lab.hosts)
      await cluster.muster(
        "n1",
        "node",
        "set",
        name,
        "FenceAgent=fence_lab",
        `FenceParameters=plug=${name}`,
        "FenceDelay=10s",
      );
    return power;
  }

  /** A node believes "off" only after it has seen "on". */
  untilTrusted(): Promise<unknown> {
    const { hosts } = this.#lab;
    return until("each node has tried the fence agents", () =>
      hosts.every((host) => hosts.every(({ name }) => name === host.name || this.#seen.has(sighting(host, name)))),
    );
  }

  untilIdle(): Promise<unknown> {
    return until("the fence agent has switched the host on again", () => this.#resetting.size === 0);
  }

  #serve(host: LabHost): void {
    const directory = directoryOf(host);
    if (!existsSync(directory)) return;
    for (const request of readdirSync(directory).filter((name) => name.startsWith("request."))) {
      rmSync(join(directory, request));
      const [, id, action, plug] = request.split(".");
      void this.#carryOut(host, action!, plug!).then((code) => {
        writeFileSync(join(directory, "new"), `${code}\n`);
        renameSync(join(directory, "new"), join(directory, `answer.${id}`));
      });
    }
  }

  async #carryOut(asker: LabHost, action: string, plug: string): Promise<number> {
    const { isOn } = this.#lab.host(plug);
    if (action === "status") {
      if (isOn && asker.isOn) this.#seen.add(sighting(asker, plug));
      return isOn ? 0 : OFF;
    }
    if (action === "off") {
      this.#resetting.add(plug);
      if (isOn) await this.#lab.powerOff(plug);
    } else {
      if (!isOn) await this.#lab.powerOn(plug);
      this.#resetting.delete(plug);
    }
    return 0;
  }
}

function directoryOf(host: LabHost): string {
  return join(host.stateDirectory, "power");
}

function sighting(asker: LabHost, plug: string): string {
  return `${asker.initProcessId} ${plug}`;
}
