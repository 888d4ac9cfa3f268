import type { MachineChange, MachineImport, MachineOutcome, MachineSnapshot } from "../model/machine-requests.ts";
import type { ConsoleKind, NewMachine, SnapshotAction } from "../model/machine-requests.ts";

/** The requests about virtual machines, as data, for the command line, scripts and management tools. */

export interface MachineRequest<Answer = MachineOutcome> {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Below /v1. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  /** For the compiler alone: there is no such value. */
  readonly Answer?: Answer;
}

/** Copying or reverting a disk takes long. */
export const MACHINE_REQUEST_MS = 900_000;

const pathOf = (name: string): string => `/machines/${encodeURIComponent(name)}`;

/** The path of the WebSocket with a machine's console. */
export const consolePath = (name: string, kind: ConsoleKind): string => `/v1${pathOf(name)}/console/${kind}`;

export const machineRequests = {
  create: (body: NewMachine): MachineRequest => ({ method: "POST", path: "/machines", body }),
  import: (body: MachineImport): MachineRequest => ({ method: "POST", path: "/machine-imports", body }),
  export: (name: string): MachineRequest<{ readonly xml: string }> => ({
    method: "GET",
    path: `${pathOf(name)}/libvirt`,
  }),
  set: (name: string, body: MachineChange): MachineRequest => ({ method: "PATCH", path: pathOf(name), body }),
  delete: (name: string, deleteFiles: boolean): MachineRequest => ({
    method: "DELETE",
    path: pathOf(name),
    query: { deleteFiles: String(deleteFiles) },
  }),
  resize: (name: string, sizeBytes: number, disk?: string): MachineRequest => ({
    method: "POST",
    path: `${pathOf(name)}/resize`,
    body: { sizeBytes, disk },
  }),
  snapshots: (name: string): MachineRequest<readonly MachineSnapshot[]> => ({
    method: "GET",
    path: `${pathOf(name)}/snapshots`,
  }),
  snapshot: (name: string, action: SnapshotAction, snapshot: string): MachineRequest => ({
    method: ({ create: "PUT", revert: "POST", delete: "DELETE" } as const)[action],
    path: `${pathOf(name)}/snapshots/${encodeURIComponent(snapshot)}${action === "revert" ? "/revert" : ""}`,
  }),
};
