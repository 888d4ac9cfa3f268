import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import { cacheDirectory } from "../../src/lab/kernel/cache.ts";
import type { KernelHost } from "../../src/lab/kernel/host.ts";
import type { Lab, LabHost, LabOptions } from "../../src/lab/lab.ts";
import type { GroupView } from "../../src/model/views.ts";
import { witnessCredentials } from "../matrix/deployments/witness.ts";
import { GIB, report } from "../matrix/stories/pool-site.ts";
import { askAny, DETECTION_TIME, musterOn, sh, until } from "../matrix/stories/whole-site.ts";
import { NETWORKS } from "../vms/support/site.ts";

/** The cluster of all cases: two nodes in QEMU that share a disk without a fence, and a witness on the client. */

export type Cases = Readonly<Record<string, (site: Site) => Promise<void>>>;

/** All hosts and the test see this directory. */
export const SHARED = join(cacheDirectory(), "hardware");
export const CLIENT_ADDRESS = "10.77.0.250";
export const PLAIN_DEVICE = "/dev/vdb";

export const LAB_OPTIONS: Omit<LabOptions, "name"> = {
  hosts: ["n1", "n2"],
  networks: NETWORKS,
  visible: [SHARED],
  kernel: { whole: { hasHardware: true }, disks: [GIB], memoryMb: 4_096, progress: report },
};

export async function setUp(lab: Lab): Promise<void> {
  const serve = `${lab.client.musterCommand.join(" ")} witness serve --listen 3345 --directory /var/lib/muster/witness`;
  await sh(lab.client, `setsid --fork ${serve} < /dev/null > /var/lib/muster/witness.log 2>&1`);
  await formCluster(lab, "slow", lab.hosts.slice(0, 1));
  const [n1, n2] = [lab.host("n1"), lab.host("n2")];
  const muster = musterOn(n1);
  // Before the second node, whose start takes its processor for longer than the profile allows.
  await muster(`cluster set DetectionTime=${DETECTION_TIME} QuarantineThreshold=0`);
  const { token } = JSON.parse(await sh(n1, "muster node token --json")) as { readonly token: string };
  await sh(n2, `muster node join ${token}`);
  await new Site(lab).untilWhole();
  await muster("network set 'Network 1' Role=both");
  await muster(`witness set daemon Address=${CLIENT_ADDRESS}:3345 ${await witnessCredentials(lab.client)}`);
}

export class Site {
  readonly lab: Lab;
  /** The node that the cases harm. */
  readonly n1: KernelHost;
  /** Their commands run here. */
  readonly n2: KernelHost;
  readonly muster: (line: string) => Promise<void>;

  constructor(lab: Lab) {
    this.lab = lab;
    this.n1 = lab.host("n1") as KernelHost;
    this.n2 = lab.host("n2") as KernelHost;
    this.muster = musterOn(this.n2);
  }

  /** Installs packages from the lab's mirror on both nodes, unless they are there. */
  async install(packages: string): Promise<void> {
    const apt = `DEBIAN_FRONTEND=noninteractive apt-get -qq --no-install-recommends install ${packages}`;
    await Promise.all(this.lab.hosts.map((host) => sh(host, `dpkg -s ${packages} > /dev/null 2>&1 || ${apt}`)));
  }

  /** Switches on what is off, and waits until each node sees both as members. */
  async untilWhole(): Promise<void> {
    for (const host of this.lab.hosts) if (!host.isOn) await this.lab.powerOn(host.name);
    const seesAll = async (host: LabHost): Promise<boolean> =>
      (await askAny<{ readonly state: string }[]>([host], "/v1/nodes"))?.filter(({ state }) => /Up|Paused/.test(state))
        .length === this.lab.hosts.length;
    for (const host of this.lab.hosts) await until(`${host.name} sees all nodes`, () => seesAll(host));
  }

  /** As n2 knows it; null = n2 does not answer, or there is no such role. */
  role(name: string): Promise<GroupView | null> {
    return askAny<GroupView>([this.n2], `/v1/groups/${name}`);
  }

  async untilOnline(role: string, node: LabHost): Promise<void> {
    let reason = "";
    const isOnline = async (): Promise<boolean> => {
      const view = await this.role(role);
      reason = view?.reason.text ?? "";
      return view?.state === "Online" && view.ownerNode === node.name;
    };
    await until(() => `${role} is online on ${node.name}: ${reason}`, isOnline);
  }

  /** Waits until `muster status` on n2 matches. */
  async untilStatus(pattern: RegExp): Promise<void> {
    let health = "";
    const read = async (): Promise<unknown> => (await askAny<{ health: unknown }>([this.n2], "/v1/cluster"))?.health;
    await until(
      () => `the health matches ${pattern}: ${health}`,
      async () => pattern.test((health = JSON.stringify((await read()) ?? null))),
    );
    report(await sh(this.n2, "muster status || :"));
  }

  /** Has a role on n1 for the time of `body`. @param options of `role create`, with the program */
  async withRole(name: string, options: string, body: () => Promise<void>): Promise<void> {
    await sh(this.n2, `muster role create ${name} --preferred-owners n1,n2 --timeout 10m ${options}`);
    await this.untilOnline(name, this.n1);
    await body();
    await this.untilWhole();
    await this.muster(`role stop ${name}`);
    await this.muster(`role delete ${name} --force`);
  }
}

/** A file outside the nodes, to which the program of a role adds the name of its host every second. */
export class Beats {
  readonly #file: string;

  constructor(name: string) {
    this.#file = join(SHARED, `${name}.beats`);
    rmSync(`${this.#file}.n1`, { force: true });
    rmSync(`${this.#file}.n2`, { force: true });
  }

  /** The program, as the last words of `role create`. @param first a command that must succeed before each beat */
  program(first = ":"): string {
    return `-- sh -c 'read host < /etc/hostname; while sleep 1; do ${first} && echo >> ${this.#file}.$host; done'`;
  }

  countOf({ name }: LabHost): number {
    const file = `${this.#file}.${name}`;
    return existsSync(file) ? readFileSync(file).length : 0;
  }
}

export function secondsSince(begunMs: number): string {
  return `${((performance.now() - begunMs) / 1_000).toFixed(1)} s`;
}
