import type { Command as Program } from "commander";
import { given, listOf, timeIn, wholeNumber, wordOf, yesOrNo } from "../../../model/parsing/option-values.ts";
import type { OperationMode } from "../../../nlb/core/filter-contract.ts";
import { changeCluster } from "./cluster-changes.ts";
import { changesNlb } from "./common.ts";
import type { NlbChangeOptions } from "./common.ts";

interface SetOptions extends NlbChangeOptions {
  readonly fullName?: string;
  readonly mode?: string;
  readonly address?: readonly string[];
  readonly period?: string;
  readonly tolerance?: string;
  readonly filterIcmp?: string;
}

const MODES: readonly OperationMode[] = ["unicast", "multicast", "igmpMulticast", "windowsUnicast"];
export const MODE_HELP = MODES.join(", ");

/** @throws MusterError that names the modes */
export function modeOf(text: string): OperationMode {
  return wordOf(text, "--mode", MODES);
}

/** `nlb set`: parameters that are equal on all hosts. */
export function setCommand(nlb: Program): void {
  changesNlb(nlb.command("set").description("change the parameters of the cluster, on all hosts"))
    .option("--full-name <name>", "full Internet name")
    .option("--mode <mode>", `${MODE_HELP}; connections break when it changes`)
    .option("--address <addresses...>", "all additional virtual addresses, comma-separated")
    .option("--period <time>", "from one heartbeat to the next: 100ms, 1s")
    .option("--tolerance <count>", "missing heartbeats before a host counts as lost")
    .option("--filter-icmp <yes|no>", "yes: only the default host answers echo requests")
    .action(async (options: SetOptions) => {
      const { fullName, mode, address, period, tolerance, filterIcmp } = options;
      const values = given({
        name: fullName,
        operationMode: mode === undefined ? undefined : modeOf(mode),
        additionalAddresses: address === undefined ? undefined : listOf(address),
        heartbeatPeriodMs: period === undefined ? undefined : timeIn(1, period, "--period", 100, 10_000),
        heartbeatTolerance: tolerance === undefined ? undefined : wholeNumber(tolerance, "--tolerance", 5, 100),
        filtersIcmp: filterIcmp === undefined ? undefined : yesOrNo(filterIcmp, "--filter-icmp"),
      });
      await changeCluster(options, [["cluster", { kind: "set", values }]], "The parameters were changed.");
    });
}
