import type { ModuleDescription, NodeAddresses } from "../../consensus/lease/thread/channel.ts";
import type { LeaseHost } from "../../consensus/lease/thread/host.ts";
import type { Member } from "../../model/identifiers.ts";
import { programUrl } from "../../platform/programs.ts";
import type { HostSettings } from "../directory/cluster-files.ts";
import type { EngineLinks } from "./engine-links.ts";

/** UDP; next to the ports that the nodes have chosen, so that no further port has to be configured. */
export function leasePortOf({ apiPort, transferPort }: Pick<HostSettings, "apiPort" | "transferPort">): number {
  return Math.max(apiPort, transferPort) + 1;
}

/** How the lease of each incarnation reaches the other nodes, followed while links come and go. */
export class LeaseRoutes {
  readonly #clusterId: string;
  readonly #keys: () => readonly Uint8Array[];
  readonly #port: number;
  readonly #links: EngineLinks;
  #lease: Pick<LeaseHost, "reach" | "useKeys"> | null = null;
  #reported = "";

  /** @param keys of the cluster */
  constructor(clusterId: string, keys: () => readonly Uint8Array[], port: number, links: EngineLinks) {
    this.#clusterId = clusterId;
    this.#keys = keys;
    this.#port = port;
    this.#links = links;
  }

  /** For messages that only need to be broadcast. */
  get group(): ModuleDescription {
    return {
      kind: "corosync",
      group: `muster-lease-${this.#clusterId}`,
      module: programUrl("leaseChannel").href,
    };
  }

  channelOf(self: Member): ModuleDescription {
    const addresses = this.#links.working();
    return {
      ...this.group,
      datagrams: { clusterId: this.#clusterId, self, keys: this.#keys(), port: this.#port, addresses },
    };
  }

  attach(lease: Pick<LeaseHost, "reach" | "useKeys">): void {
    this.#lease = lease;
    this.#reported = "";
  }

  followKeys(): void {
    this.#lease?.useKeys(this.#keys());
  }

  /** To be called when nodes or links may have changed. */
  follow(): void {
    const addresses: NodeAddresses = this.#links.working();
    const text = JSON.stringify(addresses);
    if (text === this.#reported) return;
    this.#reported = text;
    this.#lease?.reach(addresses);
  }
}
