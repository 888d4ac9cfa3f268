import { ONLY } from "../core/index.ts";
import type { ServiceFacade } from "../service/facade.ts";

const lastKnown = new WeakMap<ServiceFacade, string>();

/** The present name of the cluster. The node's configuration has the name that it was created with. */
export function clusterNameOf(facade: ServiceFacade): string {
  try {
    lastKnown.set(facade, facade.state().tables.cluster.get(ONLY)!.name);
  } catch {
    // There is no state between two incarnations of the service.
  }
  return lastKnown.get(facade) ?? facade.configuration.clusterName;
}
