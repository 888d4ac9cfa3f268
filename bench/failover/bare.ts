import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { bareProgram, startCorosync } from "../support/bare.ts";
import type { Contender, FaultName } from "./contender.ts";
import type { BarePlan } from "./programs/bare-failover.ts";
import { ADDRESS, DEVICE, PORT, PREFIX_BITS, SERVER } from "./role.ts";

const SERVICE = /bare-failover\.mjs service/;
const WHOLE_FILE = "whole";

/** The least that a failover of Muster's design takes on this machine (programs/bare-failover.ts). */
export class Bare implements Contender {
  readonly #lab: Lab;
  readonly #tokenMs: number;
  readonly #words = bareProgram(new URL("./programs/bare-failover.ts", import.meta.url));

  constructor(lab: Lab, tokenMs: number) {
    this.#lab = lab;
    this.#tokenMs = tokenMs;
  }

  async start(): Promise<void> {
    await startCorosync(this.#lab, this.#tokenMs);
    for (const [place, host] of this.#lab.hosts.entries()) this.#startService(host, place === 0);
  }

  async isWhole(): Promise<boolean> {
    return this.#lab.hosts.every((host) => existsSync(join(host.stateDirectory, WHOLE_FILE)));
  }

  /** Of its own faults it has only the crash of the service. */
  async inject(_fault: FaultName, node: string): Promise<void> {
    this.#lab.host(node).kill(SERVICE, "SIGKILL");
  }

  async mend(fault: FaultName, node: string): Promise<void> {
    if (fault === "link cut") return this.#lab.heal(node);
    if (fault === "node killed") await this.#lab.powerOn(node);
    await startCorosync(this.#lab, this.#tokenMs);
    this.#startService(this.#lab.host(node), false);
  }

  #startService(host: LabHost, isFirstOwner: boolean): void {
    rmSync(join(host.stateDirectory, WHOLE_FILE), { force: true });
    const plan: BarePlan = {
      isFirstOwner,
      hosts: this.#lab.hosts.map(({ addresses }) => addresses[0]!.ipv4),
      address: { address: ADDRESS, adapter: DEVICE, prefixLength: PREFIX_BITS },
      program: [SERVER, String(PORT)],
      wholeFile: join("/var/lib/muster", WHOLE_FILE),
    };
    const environment = { BARE_PLAN: JSON.stringify(plan) };
    host.spawn([...this.#words, "service"], { detached: true, stdio: "ignore", environment }).unref();
  }
}
