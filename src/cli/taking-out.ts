import { table } from "./output.ts";

/** The ways of taking a node out: what each is for, what its roles do, and how it comes back. */
export const TAKING_OUT = {
  heading: ["YOU WANT TO", "COMMAND", "ITS ROLES", "UNDO WITH"],
  rows: [
    ["empty it, and leave its service running", "node drain N", "move away", "node resume N"],
    ["update or restart the machine", "node stop N", "move away", "node start N"],
    ["change the network without moving roles", "cluster hold", "keep running, even if cut off", "cluster release"],
    ["power all machines off", "cluster stop", "stop in order, and stay", "cluster start"],
    ["use the machine for something else", "node remove N", "move away first: node drain N", "node join TOKEN"],
    ["confirm that a lost machine is off, after a hold", "node declare-off N", "start elsewhere", "node start N"],
  ],
} as const satisfies { readonly heading: readonly string[]; readonly rows: readonly (readonly string[])[] };

export function takingOutText(): string {
  return `\nWays of taking a node out:\n${table(TAKING_OUT.heading, TAKING_OUT.rows).replace(/^/gm, "  ")}`;
}
