import { areInForce, listRoutes, replaceRoutes } from "../../drivers/storage/routes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { Lane } from "./lane.ts";

/** A network manager removes rules that it does not know, and the kernel the routes of an adapter that goes down. */
const VERIFY_MS = 2_000;

/** Keeps the fallback routes of this node in the kernel. They outlast the service, as DRBD does. */
export class RouteKeeper {
  readonly #lane: Lane;
  /** As text. null = not known: an earlier run may have left some. */
  #installed: string | null = null;
  #verifyAtMs = 0;

  constructor(log: (line: string) => void) {
    this.#lane = new Lane(log, () => undefined);
  }

  /** Why the routes are not as wanted, as a clause; null = no attempt has failed. */
  get problem(): string | null {
    return this.#lane.problem;
  }

  /** Begins to install these routes and remove all others, unless that is done or under way. */
  tick(routes: readonly FallbackRoute[], nowMs: number): void {
    const wanted = JSON.stringify(routes);
    if (wanted === this.#installed && (routes.length === 0 || nowMs < this.#verifyAtMs)) return;
    this.#lane.run(nowMs, async () => {
      this.#verifyAtMs = nowMs + VERIFY_MS;
      if (wanted === this.#installed && areInForce(routes)) return;
      // I/O waits for the first route, so it is installed without asking.
      const listing = this.#installed === "[]" ? "" : await listRoutes();
      this.#installed = null;
      await replaceRoutes(listing, routes);
      if (!areInForce(routes)) throw new Error("the kernel does not use the fallback routes. See: ip rule");
      this.#installed = wanted;
    });
  }

  async close(): Promise<void> {
    this.#lane.close();
    await this.#lane.settled();
  }
}
