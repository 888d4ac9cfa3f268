import { mkdirSync, rmSync } from "node:fs";
import { addressesForGuestFilters } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import { VMS_DIRECTORY } from "../model/vms.ts";
import { writeWhole } from "../platform/whole-file.ts";

/** Reading all resources costs time in a large cluster. */
const PAUSE_MS = 500;

/** Writes the cluster's addresses where the monitors of virtual machines read them, for the filters of their taps. */
export class ClusterAddresses {
  readonly #path: string;
  readonly #state: () => ClusterState | null;
  readonly #log: (line: string) => void;
  #readHashes = "";
  #written: string | null = null;
  #notBeforeMs = 0;
  #problem = "";

  /** @param state null while this node's state may be out of date */
  constructor(path: string, state: () => ClusterState | null, log: (line: string) => void) {
    this.#path = path;
    this.#state = state;
    this.#log = log;
  }

  tick(nowMs: number): void {
    const state = nowMs < this.#notBeforeMs ? null : this.#state();
    if (state === null) return;
    const { nodes, networkInterfaces, resources } = state.tables;
    const hashes = JSON.stringify([nodes.hash, networkInterfaces.hash, resources.hash]);
    if (hashes === this.#readHashes) return;
    this.#notBeforeMs = nowMs + PAUSE_MS;
    try {
      this.#write(addressesForGuestFilters(state));
      this.#readHashes = hashes;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#problem) this.#log(`the addresses for the filters of guests cannot be written: ${message}`);
      this.#problem = message;
    }
  }

  #write(addresses: readonly string[] | null): void {
    const text = JSON.stringify(addresses);
    if (text === this.#written) return;
    if (addresses === null) rmSync(this.#path, { force: true });
    else {
      mkdirSync(VMS_DIRECTORY, { recursive: true, mode: 0o711 });
      writeWhole(this.#path, text);
    }
    this.#written = text;
  }
}
