import { fileURLToPath } from "node:url";
import { PORT } from "../failover/role.ts";

/** The role that both contenders keep: a replicated disk, an address, and a server that writes to the disk. */
export const ROLE = "web";
export const DIRECTORY = `/srv/${ROLE}`;
export const DISK_MIB = 256;
export const PROGRAM = [
  process.execPath,
  fileURLToPath(new URL("programs/writing-server.mjs", import.meta.url)),
  String(PORT),
  `${DIRECTORY}/journal`,
].join(" ");

/** A cluster of two nodes that runs the role. */
export interface Contender {
  readonly name: string;
  /** Waits until both copies are complete, and the cluster has nothing left to do. */
  untilWhole(): Promise<unknown>;
  powerOff(node: string): Promise<void>;
  /** Called when the role is served again. */
  afterFailover?(): Promise<unknown>;
  /** Also starts the cluster's software. */
  powerOn(node: string): Promise<void>;
}
