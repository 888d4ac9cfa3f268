import type { Command as Program } from "commander";
import { addressCommands } from "./addresses.ts";
import { hostControlCommands, ruleControlCommands } from "./control.ts";
import { destroyCommand } from "./destroy.ts";
import { nlbDocumentCommands } from "./document.ts";
import { hostCommands } from "./hosts.ts";
import { nlbListingCommands } from "./listings.ts";
import { memberCommands } from "./members.ts";
import { otherHostCommands } from "./others.ts";
import { processCommands } from "./process.ts";
import { nlbQueryCommands } from "./queries.ts";
import { ruleCommands } from "./rules.ts";
import { setCommand } from "./settings.ts";

/** `muster nlb …`: network load balancing, which needs no failover cluster. */
export function nlbCommands(program: Program): void {
  const nlb = program.command("nlb").description("network load balancing: hosts that share virtual addresses");
  nlbQueryCommands(nlb);
  memberCommands(nlb);
  setCommand(nlb);
  nlbDocumentCommands(nlb);
  destroyCommand(nlb);
  const host = nlb.command("host").description("the hosts of the cluster");
  hostCommands(host);
  hostControlCommands(host);
  otherHostCommands(host);
  const rule = nlb.command("rule").description("port rules: which ports are balanced, and how");
  ruleCommands(rule);
  ruleControlCommands(rule);
  addressCommands(nlb);
  nlbListingCommands(nlb);
  processCommands(nlb);
}
