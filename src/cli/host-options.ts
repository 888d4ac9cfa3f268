import type { Command as Program } from "commander";
import type { StartHow } from "../host/service-control.ts";
import { DIRECTORY_DEFAULT, checkOwnAddresses, leftOutText, ownAddresses } from "../host/settings.ts";
import type { LinkAddresses } from "../host/settings.ts";
import { MusterError } from "../model/errors.ts";
import { printing } from "./common.ts";

/** Options of commands about this machine. */

export interface HostOptions {
  readonly directory?: string;
  readonly json?: boolean;
}

export interface HostChangeOptions extends HostOptions {
  readonly dryRun?: boolean;
}

/** Options for a machine that becomes a node. */
export interface MemberOptions extends HostChangeOptions {
  readonly node?: string;
  readonly network?: string[];
  readonly start: boolean;
}

export interface StartOptions {
  readonly forceQuorum?: boolean;
  readonly preventQuorum?: boolean;
}

export function aboutHost(command: Program): Program {
  return printing(command).option(
    "--directory <dir>",
    `the state directory of this machine (default: MUSTER_DIRECTORY or ${DIRECTORY_DEFAULT})`,
  );
}

export function changingHost(command: Program): Program {
  return aboutHost(command).option("--dry-run", "show what would happen, change nothing");
}

export function becomingMember(command: Program): Program {
  return changingHost(command)
    .option("--node <name>", "the name of this machine in the cluster; default: its host name")
    .option(
      "--network <address...>",
      "its address in each network that joins the nodes; default: the first address of each adapter that leads to " +
        "other machines",
    )
    .option("--no-start", "do not start the Cluster Service yet");
}

export function starting(command: Program): Program {
  return command
    .option("--force-quorum", "form the cluster alone: you state that the other nodes are down")
    .option("--prevent-quorum", "join only, never form");
}

/** @throws MusterError MUSTER_NOT_OWN_ADDRESS */
export function addressesOf({ network }: MemberOptions): LinkAddresses {
  if (network === undefined) return ownAddresses();
  checkOwnAddresses(network);
  return { addresses: network, leftOut: [] };
}

/** Notes about adapters that are not used by default, if any. */
export function leftOutNotes({ leftOut }: LinkAddresses): string[] {
  return leftOut.length === 0 ? [] : [`${leftOutText(leftOut)}. To use one, list all addresses with --network.`];
}

/** @throws MusterError when both are asked for */
export function howOf({ forceQuorum, preventQuorum }: StartOptions): StartHow {
  if (forceQuorum === true && preventQuorum === true)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--prevent-quorum",
      problem: "it contradicts --force-quorum",
    });
  return forceQuorum === true ? "force" : preventQuorum === true ? "prevent" : undefined;
}
