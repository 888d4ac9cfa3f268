import type { NodeId } from "../../../model/identifiers.ts";
import type { VolumeSpec } from "../../../model/storage/volumes.ts";

/**
 * What an engine must do for a shared volume. Mount points, probes, unmounts and the order of the steps are handled
 * once, in `service/volumes/keeper.ts`.
 */

/** A volume on this node. */
export interface Site {
  readonly clusterId: string;
  readonly volume: VolumeSpec;
}

/** How the nodes reach each other. */
export interface Topology {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly address: string }[];
  /** The adapters of this node that may carry the traffic. Default: the one that has its address. */
  readonly adapters?: readonly string[];
  /** Whether the traffic may pass a tunnel, whose header takes space in each packet. */
  readonly isTunnelled?: boolean;
  /** The coordinator of the volume; null = requests must go nowhere. */
  readonly coordinator: NodeId | null;
}

/**
 * No method blocks the thread, and each may be repeated. Errors are `Error`s whose message is a clause with the next
 * step. A client is `NODE-ID.NUMBER`, and stands for one mount.
 */
export interface VolumeEngine {
  /** A directory of the volume that the probe lists too, if asking for the size proves too little. */
  readonly probedDirectory?: string;
  /** Prepares this node, and sends its requests to the coordinator. Comes before all methods but the next two. */
  connect(site: Site, topology: Topology): Promise<void>;
  /** Removes what `connect` has made. */
  disconnect(site: Pick<Site, "clusterId">, name: string): Promise<void>;
  /** Makes sure that the client of this node, if there is one, can never reach the storage again. */
  cutClient(site: Pick<Site, "clusterId">, name: string): Promise<void>;
  /** Mounts the volume as a client that the coordinator has admitted. */
  mount(site: Site, client: string, path: string): Promise<void>;
  /** A new server has admitted the client: it retries now instead of backing off. */
  wake(site: Site): Promise<void>;
  /** On a new coordinator: the clients that earlier ones have admitted and not barred, if they outlast a server. */
  inheritedClients?(site: Site): Promise<string[]>;
  /**
   * On the coordinator. When it returns, no other client has a request under way, holds a lock, or gets in again.
   *
   * @param requireCurrent throws if this node is no longer the coordinator
   */
  admit(site: Site, clients: readonly string[], requireCurrent: () => void): Promise<void>;
  /** On the coordinator: every admitted client has reclaimed its locks. */
  endGrace(site: Site): Promise<void>;
}
