import type { Command as Program } from "commander";
import type { AffinityRuleView } from "../../model/views.ts";
import { declaredCommands } from "../declared.ts";
import { listCommand, showCommand } from "../list-show.ts";
import { list } from "../output.ts";

/** The placement commands: `start-order`, `affinity` and `site`. */
export function placementCommands(program: Program): void {
  orderCommands(program.command("start-order").description("start orders: which roles start after which"));
  ruleCommands(program.command("affinity").description("affinity rules: keep roles together or apart"));
  siteCommands(program.command("site").description("sites, racks and chassis: where the nodes are"));
}

function orderCommands(order: Program): void {
  listCommand(order, "order", "all start orders", {
    ORDER: (one) => one.name,
    READY: (one) => (one.isReady ? "yes" : "no"),
    ROLES: (one) => list(one.groups),
    "STARTS AFTER": (one) => list(one.startsAfter),
    "WAITING FOR IT": (one) => list(one.waiting),
  });
  showCommand(order, "order", "a start order, and what it waits for", (one) =>
    [
      `${one.name}: ${one.reason}`,
      `Roles: ${list(one.groups)}`,
      `Starts after: ${list(one.startsAfter)}`,
      `Waiting for it: ${list(one.waiting)}`,
    ].join("\n"),
  );
  declaredCommands(order);
}

function ruleCommands(rule: Program): void {
  listCommand(rule, "rule", "all rules, and whether they are satisfied", {
    RULE: (one) => one.name,
    TYPE: (one) => one.type,
    ROLES: (one) => list(one.groups),
    "IN FORCE": inForce,
    KEPT: kept,
  });
  showCommand(rule, "rule", "a rule, and whether it is satisfied", (one) =>
    [`${one.name}: ${one.type}, ${inForce(one)}`, `Roles: ${list(one.groups)}`, `Kept: ${kept(one)}`].join("\n"),
  );
  declaredCommands(rule);
}

function siteCommands(site: Program): void {
  listCommand(site, "site", "all sites, racks and chassis", {
    NAME: (one) => one.name,
    TYPE: (one) => one.type,
    IN: (one) => one.parent ?? "-",
    CONTAINS: (one) => list(one.children),
    LOCATION: (one) => one.location,
    DESCRIPTION: (one) => one.description,
  });
  showCommand(site, "site", "a site, rack or chassis, and what is in it", (one) =>
    [
      `${one.name}: ${one.type}${one.parent === null ? "" : ` in ${one.parent}`}`,
      `Contains: ${list(one.children)}`,
      `Location: ${one.location}`,
      `Description: ${one.description}`,
    ].join("\n"),
  );
  declaredCommands(site);
}

function inForce(rule: AffinityRuleView): string {
  return `${rule.soft ? "soft" : "hard"}${rule.enabled ? "" : ", disabled"}`;
}

function kept(rule: AffinityRuleView): string {
  return rule.violations.length === 0 ? "yes" : rule.violations.join(" ");
}
