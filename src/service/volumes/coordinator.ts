import { clientsToAdmit } from "../../core/index.ts";
import type { VolumeDuty } from "../../core/index.ts";
import type { Site, VolumeEngine } from "../../drivers/storage/volumes/contract.ts";
import type { ServerReport } from "../../model/storage/volumes.ts";
import type { Lane } from "../storage/lane.ts";

interface Serving {
  readonly start: string;
  /** The admitted clients; null = nothing has been confirmed. */
  admitted: readonly string[] | null;
  isInGrace: boolean;
}

/** While this node is the coordinator of a volume: admits and bars its clients, and lifts the grace period. */
export class VolumeCoordinator {
  readonly lane: Lane;
  readonly #engine: VolumeEngine;
  readonly #site: Site;
  #serving: Serving | null = null;
  /** Outlasts `#serving`: a rebuilt state knows no server until this node's inventory, although the server runs on. */
  #lastAdmitted: { readonly start: string; readonly clients: readonly string[] } | null = null;

  constructor(engine: VolumeEngine, site: Site, lane: Lane) {
    this.#engine = engine;
    this.#site = site;
    this.lane = lane;
  }

  tick(duty: VolumeDuty | null, nowMs: number): void {
    if (duty?.serving == null || duty.start === null) return void (this.#serving = null);
    if (this.#serving?.start !== duty.start) this.#serving = { start: duty.start, admitted: null, isInGrace: true };
    const serving = this.#serving;
    const wanted = duty.serving;
    const clients = clientsToAdmit(wanted, serving.admitted ?? []);
    if (clients.join() !== serving.admitted?.join() || this.lane.problem !== null)
      this.lane.run(nowMs, () =>
        this.#admit(serving, wanted).catch((error: unknown) => {
          // The failure of a start that is over must not delay the next one.
          if (this.#serving === serving) throw error;
        }),
      );
    else if (serving.isInGrace && duty.serving.hasAllReclaimed)
      this.lane.run(nowMs, async () => {
        await this.#engine.endGrace(this.#site);
        serving.isInGrace = false;
      });
  }

  async #admit(serving: Serving, duty: NonNullable<VolumeDuty["serving"]>): Promise<void> {
    const inherits = serving.admitted === null && duty.unknown.length > 0;
    const inherited = inherits ? await this.#engine.inheritedClients?.(this.#site) : undefined;
    const own = this.#lastAdmitted?.start === serving.start ? this.#lastAdmitted.clients : [];
    const clients = clientsToAdmit(duty, inherited ?? own);
    await this.#engine.admit(this.#site, clients, () => {
      if (this.#serving !== serving || this.lane.isClosed) throw new Error("this node is no longer its coordinator");
    });
    serving.admitted = clients;
    this.#lastAdmitted = { start: serving.start, clients };
  }

  /** The report; null = it has nothing to confirm. */
  report(space: ServerReport["space"]): ServerReport | null {
    const { problem } = this.lane;
    if (this.#serving === null || (this.#serving.admitted === null && problem === null)) return null;
    const { start, admitted } = this.#serving;
    return { volume: this.#site.volume.name, start, admitted: admitted ?? [], space, problem };
  }
}
