import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { ClusterEvent, EventName } from "../../../src/model/events.ts";
import { checkSafety } from "../../support/safety.ts";
import { sh } from "../../support/sh.ts";
import { LabCluster } from "./cluster.ts";
import { SharedDisk } from "./shared-disk.ts";
import { installUnit } from "./units.ts";
import { withLab } from "./with-lab.ts";

const WORKLOAD = fileURLToPath(new URL("./programs/workload.ts", import.meta.url));
const LOGS = ["/var/lib/muster/output/*.log"];

/** Machines with systemd, on which Muster runs by its own unit, and workloads that keep a journal. */
export class Site {
  readonly cluster: LabCluster;
  /** A directory that all hosts see. */
  readonly shared: string;

  readonly #disks = new Map<string, SharedDisk>();

  private constructor(cluster: LabCluster, shared: string) {
    this.cluster = cluster;
    this.shared = shared;
  }

  static async with(hosts: number, body: (site: Site) => Promise<void>, hasDomain = false): Promise<void> {
    const shared = mkdtempSync(join(tmpdir(), "muster-site-"));
    try {
      await withLab({ hosts, hasSystemd: true, hasDomain, visible: [shared], logs: LOGS }, async (lab) => {
        for (const host of lab.hosts) installUnit(host);
        const site = new Site(await LabCluster.create(lab), shared);
        site.setDelays(0, 0);
        await Promise.all(lab.hosts.map((host) => sh(host, "systemctl enable muster")));
        await body(site).finally(() => site.#disks.forEach((disk) => disk.close()));
      });
    } finally {
      rmSync(shared, { recursive: true, force: true });
    }
  }

  /** The disk of this name. It is empty at first, and attached to no host. */
  disk(name: string, sizeBytes?: number): SharedDisk {
    if (!this.#disks.has(name)) this.#disks.set(name, new SharedDisk(join(this.shared, `${name}.disk`), sizeBytes));
    return this.#disks.get(name)!;
  }

  /** The command line of a workload. */
  workload(name: string, port: number): string {
    return `${process.execPath} --disable-warning=ExperimentalWarning ${WORKLOAD} ${this.shared} ${name} ${port}`;
  }

  /** How long workloads take from now on. */
  setDelays(startMs: number, stopMs: number): void {
    writeFileSync(join(this.shared, "start-ms"), String(startMs));
    writeFileSync(join(this.shared, "stop-ms"), String(stopMs));
  }

  /** Lines such as "started n1" and "stopped n1". Fails if a copy started before the last one had stopped. */
  journal(name: string): string[] {
    const path = join(this.shared, `${name}.journal`);
    const lines = existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
    const text = lines.map((line) => line.split(" ")[0]).join(" ");
    checkSafety("two owners", () => assert.doesNotMatch(text, /started started stopped stopped/, name));
    assert.doesNotMatch(text, /started started/, `${name} was killed, or runs twice: ${lines.join(", ")}`);
    return lines;
  }

  post(host: string, path: string, body: object = {}): Promise<unknown> {
    return this.cluster.api(host).send("POST", `/v1${path}`, { body });
  }

  async events(host: string, ...names: readonly EventName[]): Promise<ClusterEvent[]> {
    const query = { level: "warning", limit: "1000" };
    const events = await this.cluster.api(host).get<ClusterEvent[]>("/v1/events", { query });
    return events.filter(({ code }) => names.some((name) => EventCatalogue[name].code === code));
  }

  /** Has systemd shut the machine down, and waits until it is off. */
  async shutDown(name: string, how: "reboot" | "poweroff"): Promise<void> {
    const host = this.cluster.host(name);
    await host.run(["systemctl", how]);
    await this.cluster.until(`${name} is off`, async () => !host.isOn);
    await this.cluster.lab.powerOff(name);
  }
}
