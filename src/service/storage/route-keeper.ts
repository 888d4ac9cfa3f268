import { areInForce, replaceRoutes } from "../../drivers/storage/routes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { adapterFact } from "../../platform/network/outward-adapters.ts";
import { Lane } from "./lane.ts";

/** A network manager removes rules that it does not know, and the kernel the routes of an adapter that goes down. */
const VERIFY_MS = 1_000;

/** Keeps the storage routes of this node in the kernel. They outlast the service, as DRBD does. */
export class RouteKeeper {
  readonly #lane: Lane;
  /** null = not known: an earlier run may have left some. */
  #installed: readonly FallbackRoute[] | null = null;
  #verifyAtMs = 0;

  constructor(log: (line: string) => void) {
    this.#lane = new Lane(log, () => undefined);
  }

  /** Why the routes are not as wanted, as a clause; null = no attempt has failed. */
  get problem(): string | null {
    return this.#lane.problem;
  }

  /**
   * Begins to install these routes and remove all others, unless that is done or under way.
   *
   * @param routes the same array for as long as they do not change
   */
  tick(routes: readonly FallbackRoute[], nowMs: number): void {
    if (routes === this.#installed && (routes.length === 0 || nowMs < this.#verifyAtMs)) return;
    this.#lane.run(nowMs, async () => {
      this.#verifyAtMs = nowMs + VERIFY_MS;
      const before = this.#installed;
      if (routes === before && areInForce(usable(routes))) return;
      this.#installed = null;
      // I/O waits for a new route, so it is installed without asking.
      const isDone = before !== null && before !== routes && (await changeKnown(before, routes));
      if (!isDone) await replaceRoutes(null, routes);
      if (!areInForce(usable(routes))) throw new Error("the kernel does not use its routes. See: ip rule");
      this.#installed = routes;
    });
  }

  async close(): Promise<void> {
    this.#lane.close();
    await this.#lane.settled();
  }
}

/** @returns false if the kernel's routes were not those of `before`. Other errors come again with its own listing */
function changeKnown(before: readonly FallbackRoute[], routes: readonly FallbackRoute[]): Promise<boolean> {
  return replaceRoutes(before, routes).then(
    () => areInForce(usable(routes)),
    () => false,
  );
}

/** A rule may be there before its tunnel, which gets its alias last. */
function usable(routes: readonly FallbackRoute[]): FallbackRoute[] {
  return routes.filter(({ adapter, tunnel }) => tunnel === undefined || adapterFact(adapter, "ifalias") !== "");
}
