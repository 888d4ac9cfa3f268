import * as core from "../../../src/core/index.ts";
import type { Effect, ReportInput } from "../../../src/model/inputs.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { LoadReport } from "../../../src/model/vms/load.ts";
import type { SendingStatus } from "../../../src/model/vms/migrations.ts";
import { Driver } from "./driver.ts";

/** Monitors whose orders all succeed, unless a test answers otherwise. */
export class Cluster extends Driver {
  #vms = 0;

  constructor() {
    super(3, true);
    this.view();
  }

  addVm(name: string, values: PropertyBag = {}, node: string | null = "node1"): void {
    const Uuid = `00000000-0000-0000-0000-${String(++this.#vms).padStart(12, "0")}`;
    const Disks = [`disk0 source=rbd:vms/${name} slot=8`];
    const privateProperties = { Uuid, MachineType: "pc-q35-7.2", Disks, ...values };
    this.do({ verb: "group.create", name });
    this.do({ verb: "resource.create", name: `${name}-vm`, group: name, type: "Virtual Machine", privateProperties });
    this.do({ verb: "group.online", group: name, ...(node === null ? {} : { node }) });
  }

  override settle(): void {
    for (let order = this.orders.shift(); order !== undefined; order = this.orders.shift()) this.report(order);
  }

  report(order: Effect, answer: Partial<ReportInput> = {}): core.StepResult {
    const { node, resource, generation } = order;
    const about = { from: this.member(node), resource: resource.id, generation, reason: "", processId: null };
    return this.step({ kind: "report", ...about, ...core.expectedAnswer(order), ...answer });
  }

  /** Begins a move to node2. @returns the order to send, which is not answered yet */
  copying(name = "web"): Effect {
    this.command({ verb: "group.move", group: name, node: "node2" });
    this.report(this.orders.shift()!);
    return this.orders.shift()!;
  }

  sending(send: Effect, phase: SendingStatus["phase"], text = "", percent = 0): core.StepResult {
    return this.report(send, { status: { sending: { attempt: send.migration!.attempt, phase, percent, text } } });
  }

  /** What the guest of "web" reports while it runs. */
  status(status: ReportInput["status"]): core.StepResult {
    const [{ generation, ownerNode }, { id }] = [
      core.describeGroup(this.state, "web"),
      core.describeResource(this.state, "web-vm"),
    ];
    const from = this.member(core.describeNode(this.state, ownerNode!).id);
    const about = { from, resource: id, generation, effect: null, reason: "", processId: null };
    return this.step({ kind: "report", ...about, state: "online", status });
  }

  load(node: number, report: Partial<LoadReport> = {}): void {
    const idle = { memoryMib: 9_216, processors: 4, otherMemoryMib: 0, otherMillicores: 0, machines: {} };
    this.step({ kind: "load", from: this.member(node), ...idle, ...report });
  }

  /** The node that durably holds the claim of the guest of "web"; null = none does. */
  get holder(): number | null {
    const { id } = core.describeResource(this.state, "web-vm");
    return this.state.tables.disks.get(`machine:${id}`)?.holder?.node ?? null;
  }

  get operation(): string {
    const { status, result } = core.describeOperations(this.state).at(-1)!;
    return `${status} ${result}`.trim();
  }

  reason(name = "web"): string {
    return core.describeGroup(this.state, name).reason.text;
  }
}

export function withVm(values: PropertyBag = {}): Cluster {
  const cluster = new Cluster();
  cluster.addVm("web", values);
  return cluster;
}
