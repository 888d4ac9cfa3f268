import assert from "node:assert/strict";
import type { EventName, ClusterEvent } from "../../../src/model/events.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { OperationView } from "../../../src/model/operations.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { until } from "../../storage/rounds/commands.ts";
import { HOSTS } from "../../volumes/rig.ts";
import { CopyWatch } from "./copy-watch.ts";
import { LineWriter } from "./guest-client.ts";
import type { VmOptions, VmSite, TestVm } from "./site.ts";

const POLL_MS = 100;

let made = 0;

/** One running machine with its checkers: no two copies run, and no confirmed line is lost. */
export class Trial {
  readonly site: VmSite;
  readonly vm: TestVm;
  readonly copies: CopyWatch;
  readonly writer: LineWriter;

  private constructor(site: VmSite, vm: TestVm) {
    this.site = site;
    this.vm = vm;
    this.copies = new CopyWatch(site.lab, vm.uuid);
    this.writer = new LineWriter(vm.guest);
  }

  /** Starts a new machine, and deletes it after the body. */
  static async with(site: VmSite, options: VmOptions, body: (trial: Trial) => Promise<void>): Promise<void> {
    const properties = { RestartThreshold: 100, ...options.properties };
    const trial = new Trial(site, await site.createVm(`vm${++made}`, { ...options, properties }));
    try {
      await site.start(trial.vm);
      await body(trial);
      assert.ok(trial.copies.runs.length > 0, "the checker has seen no copy run");
    } finally {
      trial.writer.stop();
      trial.copies.close();
      trial.copies.check();
    }
    await trial.stop("turnOff");
    await site.send("DELETE", `/groups/${trial.vm.name}`);
  }

  role(): Promise<GroupView> {
    return this.site.cluster.group(this.site.witness, this.vm.name);
  }

  /** Waits until the role is online and at rest, and has one QEMU. @returns its node */
  async owner(notOn = ""): Promise<string> {
    const { ownerNode } = await this.untilRole("is online", ({ state, movingTo, ownerNode: node }) => {
      const hosts = this.copies.hosts.filter((host) => !this.site.lab.host(host).isPaused);
      return state === "Online" && movingTo === null && node !== notOn && hosts.join() === node;
    });
    return ownerNode!;
  }

  async untilRole(what: string, holds: (role: GroupView) => boolean): Promise<GroupView> {
    let role: GroupView | null = null;
    const check = async (): Promise<boolean> => (role = await this.role().catch(() => null)) !== null && holds(role);
    await until(`${this.vm.name} ${what}`, check, { everyMs: POLL_MS }).catch((error: Error) => {
      throw new Error(`${error.message}: ${role?.state} on ${role?.ownerNode}: ${role?.reason.text}`);
    });
    return role!;
  }

  /** Sets private properties. */
  async set(privateProperties: PropertyBag): Promise<void> {
    await this.site.send("PATCH", `/resources/${encodeURIComponent(this.vm.resource)}`, { privateProperties });
  }

  async stop(mode: "shutDown" | "save" | "turnOff"): Promise<void> {
    await this.site.send("POST", `/groups/${this.vm.name}/offline`, { mode });
    await this.untilRole("is offline", ({ state }) => state === "Offline");
  }

  /** Asks for a move. @returns what waits for the end of its live migration */
  async beginMove(node: string): Promise<() => Promise<OperationView>> {
    const known = (await this.#migrations()).map(({ id }) => id);
    await this.site.send("POST", `/groups/${this.vm.name}/move`, { node });
    return async () => {
      let found: OperationView | undefined;
      const isOver = async (): Promise<boolean> => {
        found = (await this.#migrations().catch(() => [])).find(({ id }) => !known.includes(id));
        return found !== undefined && found.status !== "running";
      };
      await until("the migration has finished", isOver, { everyMs: POLL_MS }).catch(async (error: Error) => {
        throw new Error(`${error.message}: ${(await this.role()).reason.text}`);
      });
      return found!;
    };
  }

  /** Migrates it live to the next host. */
  async migrate(): Promise<OperationView> {
    const target = nextHost(await this.owner());
    const operation = await (await this.beginMove(target))();
    assert.equal(operation.status, "succeeded", operation.result);
    assert.equal(await this.owner(), target);
    return operation;
  }

  /** Waits for an event about the machine. */
  async untilEvent(name: EventName, text: RegExp): Promise<void> {
    await until(`the event ${text}`, async () => (await this.events(name)).some((one) => text.test(one)), {
      everyMs: 300,
    });
  }

  /** The texts of the machine's events of this kind. */
  async events(name: EventName): Promise<string[]> {
    const query = { level: "warning", limit: "1000" };
    const events = await this.site.cluster.api(this.site.witness).get<ClusterEvent[]>("/v1/events", { query });
    const own = events.filter(({ code, group }) => code === EventCatalogue[name].code && group === this.vm.name);
    return own.map(({ text }) => text);
  }

  /** Waits until the guest serves after a boot other than this one. */
  async untilRebooted(bootId: string): Promise<void> {
    const script = "cat /proc/sys/kernel/random/boot_id";
    const isNew = async (): Promise<boolean> => ((await this.vm.guest.attempt(script, 1_500)) ?? bootId) !== bootId;
    await until("the guest has booted again", isNew, { everyMs: POLL_MS });
  }

  async #migrations(): Promise<OperationView[]> {
    const all = await this.site.cluster.api(this.site.witness).get<OperationView[]>("/v1/operations");
    return all.filter(({ kind, resource }) => kind === "vm.migrate" && resource === this.vm.resource);
  }
}

export function nextHost(host: string): string {
  return HOSTS[(HOSTS.indexOf(host) + 1) % HOSTS.length]!;
}
