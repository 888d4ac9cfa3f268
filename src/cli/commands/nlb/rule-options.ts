import type { Command as Program } from "commander";
import { EVERY_DEFAULT } from "../../../nlb/core/rule-syntax.ts";
import type { RuleText } from "../../../nlb/core/rule-syntax.ts";
import type { NlbChangeOptions } from "./common.ts";
import { collect } from "./control.ts";

/** The command-line options of a port rule. */

export interface RuleOptions extends NlbChangeOptions, RuleText {
  readonly host?: readonly string[];
}

export function ruleFields(command: Program): Program {
  return command
    .option("--address <address>", "one virtual address, or all")
    .option("--ports <ports>", "80 or 8000-8010")
    .option("--protocol <protocol>", "tcp, udp or both")
    .option(
      "--mode <mode>",
      "multiple: all hosts share; single: one host takes everything; disabled: no host serves it",
    )
    .option(
      "--affinity <affinity>",
      "none: each connection by itself; single: a client stays with its host; network: clients of one network do",
    )
    .option(
      "--affinity-scope <scope>",
      "cluster: a client has the same host in all such rules of equal affinity and weights, as a shop with 80 and " +
        "443 needs; rule: each rule by itself",
    )
    .option(
      "--affinity-timeout <time>",
      "a client stays with its host that long after its last packet: 5m, 2h; 0 = off",
    )
    .option("--weight <weight>", "0 to 100, or equal: the share of a host")
    .option("--priority <number>", "1 to 64, in the mode single: the host with the lowest takes everything")
    .option("--host <hosts>", "whose weight and priority: IDs or names, comma-separated; default: this host", collect)
    .option(
      "--probe <probe>",
      "tcp:PORT, http:PORT/PATH or command:WORDS; a host that is not healthy gives its share away; none",
    )
    .option("--metric <command>", "prints 0 to 100: how much of its weight a host can take now; none")
    .option("--every <time>", "how often probe and metric run: 2s, 1m", EVERY_DEFAULT);
}
