import { isDeepStrictEqual } from "node:util";
import { allInterfaces, configuredWitness, innerHostAt, sharedStorage } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { blockDevices } from "../../drivers/storage/devices.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { ROUTE_TARGETS_MAX, WITNESS_TARGET } from "../../model/networks/routes.ts";
import type { Route, RoutesReport } from "../../model/networks/routes.ts";
import { allGuestAdapters, cablesBelow, routesToStorage, routesToWitness } from "../admission/route-discovery.ts";
import type { Controller, Pass } from "../controllers/contract.ts";

export interface RouteWatchOptions {
  readonly self: NodeId;
  /** The state; null = there is no view. */
  readonly state: () => ClusterState | null;
  /** The report may get lost. */
  readonly report: (report: RoutesReport) => void;
}

/** Without a change of the configuration, the machine is asked this often. */
const READ_MS = 30_000;
const NO_ROUTES: RoutesReport = { targets: {}, cables: {} };

/** Reports how this node reaches the witness and the storage, whenever the state shows something else. */
export class RouteWatch implements Controller {
  readonly name = "routes to storage";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: RouteWatchOptions;
  #found: RoutesReport | null = null;
  #configuration = "";
  #witness: string | undefined;
  #readAtMs = 0;

  constructor(options: RouteWatchOptions) {
    this.#options = options;
  }

  wakesOn(state: ClusterState): string | undefined {
    return configuredWitness(state)?.id;
  }

  async reconcile({ state, nowMs, progress }: Pass): Promise<void> {
    const witness = configuredWitness(state)?.id;
    if (witness !== this.#witness) this.#found = null;
    this.#witness = witness;
    const configuration = [witness, state.readinessDigest, state.tables.networkInterfaces.size].join();
    if (configuration !== this.#configuration || nowMs >= this.#readAtMs) {
      await this.#read(state, progress);
      this.#configuration = configuration;
      this.#readAtMs = nowMs + READ_MS;
    }
    this.#report();
  }

  async #read(state: ClusterState, progress: () => void): Promise<void> {
    const witness = configuredWitness(state);
    const storage = sharedStorage(state).slice(0, ROUTE_TARGETS_MAX);
    const devices = storage.length === 0 ? [] : blockDevices();
    const targets: [string, readonly Route[]][] = [];
    const note = (target: string, found: readonly Route[]): void => {
      progress();
      const routes = keptRoutes(this.#found?.targets[target] ?? [], found);
      if (routes.length > 0) targets.push([target, routes]);
    };
    if (witness !== null) {
      const routes = await routesToWitness(state, witness);
      note(WITNESS_TARGET, witness.kind === "cloud" ? withoutOuterAddresses(state, routes) : routes);
    }
    for (const { target } of storage) note(target, await routesToStorage(state, target, devices));
    const own = allInterfaces(state).filter(({ node, isLocal }) => node === this.#options.self && isLocal !== true);
    const adapters = new Set([
      ...own.map(({ adapter }) => adapter),
      ...allGuestAdapters(state).map(({ bridge }) => bridge),
    ]);
    const cables = [...adapters].slice(0, ROUTE_TARGETS_MAX).map((one) => [one, cablesBelow(one)] as const);
    this.#found = {
      targets: Object.fromEntries(targets),
      cables: Object.fromEntries(cables.filter(([, below]) => below.length > 0)),
    };
  }

  #report(): void {
    const state = this.#options.state();
    if (state === null || this.#found === null) return;
    const shown = state.tables.routes.get(String(this.#options.self)) ?? NO_ROUTES;
    if (!isDeepStrictEqual(shown, this.#found)) this.#options.report(this.#found);
  }
}

/** An adapter that is down has no routes, but it is still the way to the target. */
function keptRoutes(before: readonly Route[], found: readonly Route[]): readonly Route[] {
  return found.map((one) =>
    one.adapter === null ? (before.find(({ address }) => address === one.address) ?? one) : one,
  );
}

/** A public object store has other addresses at each lookup, and each change would be an entry in the log. */
function withoutOuterAddresses(state: ClusterState, routes: readonly Route[]): Route[] {
  const inner = routes.filter((route) => innerHostAt(state, route) !== null);
  const adapters = [...new Set(routes.flatMap(({ adapter }) => adapter ?? []))].sort();
  return inner.length > 0 ? inner : adapters.map((adapter) => ({ address: null, adapter }));
}
