import { BLOCKED } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { Setting } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { Observed, World } from "./world.ts";

/** The sender of a logical subscriber that is always connected, and takes each record as soon as it may. */
export class LogicalSender {
  readonly #world: World;
  readonly #primary: Observed;
  /** A slot belongs to a node, not to a copy. It has what its standby has reported last, on whichever timeline. */
  readonly #slots = new Map<string, number>();
  /** `synchronized_standby_slots`, as this process has read it. */
  #awaited: readonly string[] = [];
  #setting: Setting | null = null;
  #sent = 0;

  constructor(world: World, primary: Observed) {
    this.#world = world;
    this.#primary = primary;
    this.reload(BLOCKED);
  }

  reload(setting: Setting): void {
    if (setting === this.#setting) return;
    const { namesOf, slotSettings } = this.#world.rules.configuration;
    const members = this.#world.members.map((one) => ({ id: this.#idOf(one), node: one.node }));
    const slots = slotSettings(namesOf(setting, members, 0))["synchronized_standby_slots"]!;
    this.#awaited = slots === "" ? [] : slots.split(",");
    this.#setting = setting;
    this.send();
  }

  confirm(standby: Observed, position: number): void {
    this.#slots.set(this.#world.rules.configuration.slotOf({ id: this.#idOf(standby) }), position);
    this.send();
  }

  send(): void {
    const { server, wal } = this.#primary;
    const end = Math.min(wal.length, ...this.#awaited.map((slot) => this.#slots.get(slot) ?? 0));
    if (end <= this.#sent || (server?.timeline ?? 0) === 0) return;
    this.#sent = end;
    this.#world.deliver(this.#primary, end);
  }

  #idOf(member: Observed): number {
    return this.#world.members.indexOf(member) + 1;
  }
}
