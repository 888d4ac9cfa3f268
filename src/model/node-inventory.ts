/** Names on one node that a form can offer. Each list is sorted, and has at most {@link INVENTORY_MAX} entries. */
export interface NodeInventory {
  /** The systemd services that are installed, without `.service`. */
  readonly units: readonly string[];
  /** The local accounts. */
  readonly users: readonly string[];
  /** The programs of fence-agents. */
  readonly fenceAgents: readonly string[];
}

export const INVENTORY_MAX = 2_000;
