import { createHash } from "node:crypto";
import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";
import { runScript, TOOL_PATH } from "../run.ts";

/**
 * The gateway of a role's address. Policy rules select it by the source address, so the node's own traffic never
 * depends on a role. The node's routes to particular subnets still take precedence.
 */

/** Both come before the main table (32766), and after the fallback routes. */
const PRIORITY = { subnets: 3_344, gateway: 3_345 } as const;
const LIMIT_MS = 10_000;

const REMOVE_SCRIPT = `family=$1 address=$2 table=$3
for priority in ${PRIORITY.subnets} ${PRIORITY.gateway}; do
  while ip "$family" rule delete priority "$priority" from "$address" 2> /dev/null; do :; done
done
ip "$family" route flush table "$table" 2> /dev/null || :`;

const ADD_SCRIPT = `family=$1 address=$2 table=$3
rule() {
  priority=$1; shift
  [ -n "$(ip "$family" rule show priority "$priority" from "$address")" ] ||
    ip "$family" rule add priority "$priority" from "$address" "$@"
}
ip "$family" route replace default via "$4" dev "$5" table "$table"
rule ${PRIORITY.subnets} lookup main suppress_prefixlength 0
rule ${PRIORITY.gateway} lookup "$table"`;

export interface GatewayRoute {
  readonly address: string;
  readonly adapter: string;
  readonly gateway: string;
}

/** Adds what is missing of it. The address must be on the adapter. @throws Error with the message of ip(8) */
export async function addGateway({ address, adapter, gateway }: GatewayRoute): Promise<void> {
  const what = `${address} cannot use the gateway ${gateway} on ${adapter}`;
  await runScript(what, ADD_SCRIPT, [...argumentsOf(address), gateway, adapter], LIMIT_MS);
}

/** Does nothing if the address has no gateway. */
export async function removeGateway(address: string): Promise<void> {
  await runScript(`the gateway of ${address} cannot be removed`, REMOVE_SCRIPT, argumentsOf(address), LIMIT_MS);
}

/** The same as a command, for the cleanup after a dead monitor. */
export function gatewayRemoval(address: string) {
  const args = ["-c", REMOVE_SCRIPT, "sh", ...argumentsOf(address)];
  return { command: "sh", words: args, environment: { PATH: TOOL_PATH }, limitMs: LIMIT_MS, goodCodes: [0] };
}

/** Each address has its own table, with a number above those that people and other programs choose. */
function argumentsOf(address: string): string[] {
  const hash = createHash("sha256").update(addressBytes(address)).digest().readUInt32BE();
  return [isVersion6(address) ? "-6" : "-4", address, String(2 ** 30 + (hash % 2 ** 30))];
}
