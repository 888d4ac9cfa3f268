import { isKnownPlain } from "../../../model/plain-names.ts";
import { HIDDEN } from "../../../model/secret-forms.ts";
import { printable } from "../../../model/text/untrusted.ts";
import { isSecret } from "../draft.ts";
import { nameSet, NO_EQUIVALENT, reasonTable } from "../ledger.ts";
import type { Dialect, SourceElement } from "../ledger.ts";
import { booleanOf, idOf, isPlainSet } from "./settings.ts";

/** What in a CIB needs no translation, and how the rest is named. docs/reference/import.md has the same lists. */

const CONTAINERS = nameSet(`cib configuration crm_config nodes resources constraints rsc_defaults op_defaults
  operations alerts acls tags fencing-topology`);
const SETS = nameSet("cluster_property_set instance_attributes meta_attributes");
const RESOURCES = nameSet("primitive group clone master bundle");

/** Pacemaker's own records and the tuning of its scheduler. Leases protect roles with or without fencing. */
export const MEANINGLESS_OPTIONS = nameSet(`dc-version cluster-infrastructure cluster-name last-lrm-refresh
  have-watchdog expected-quorum-votes stonith-enabled fencing-enabled dc-deadtime cluster-delay batch-limit
  cluster-recheck-interval pe-input-series-max pe-warn-series-max pe-error-series-max`);
export const MEANINGLESS_META = nameSet("interleave record-pending");
/** Muster never calls these. */
export const MEANINGLESS_ACTIONS = nameSet(
  "reload reload-agent meta-data validate-all methods notify promote demote migrate_to migrate_from",
);
const CIB_RECORDS = nameSet(`admin_epoch epoch num_updates validate-with crm_feature_set cib-last-written update-origin
  update-client update-user have-quorum dc-uuid execution-date`);

const REASONS = reasonTable(
  "bundle | Run its container as a role: muster role create ROLE --image IMAGE",
  "template | No translated resource uses it.",
  "rsc_ticket | Muster has no tickets. One cluster can span sites.",
  "alert | Muster passes other variables to a program. Adapt it, and run: muster alert add PROGRAM",
  "acl_target acl_group acl_role | Give each user one of three levels of access: muster user create --help",
  "fencing-level | A node of Muster has one fence agent.",
  "utilization placement-strategy | Muster has one measure of capacity: NodeCapacity and GroupWeight.",
  "tag | Muster has no tags.",
  "op | Muster has one check, one start and one stop for a resource, and cannot disable them.",
  "no-quorum-policy | A node without quorum always stops its roles. For two nodes: muster witness set --help",
  "maintenance-mode stop-all-resources | It is a state, and not a setting. See: muster cluster hold --help",
  "is-managed maintenance | It is a state, and not a setting. See: muster role hold --help",
  "standby | It is a state, and not a setting. See: muster node drain --help",
  "priority | Give the role a Priority of high, medium or low.",
  "requires multiple-active | Muster always requires quorum, and stops further copies of a resource.",
  "allow-migrate | Muster migrates only its own guests. See: muster vm import --help",
  "stonith-watchdog-timeout fencing-watchdog-timeout | " +
    "Give the watchdog to Muster: muster node set NODE Watchdog=/dev/watchdog",
  "migration-threshold failure-timeout resource-stickiness target-role timeout | " +
    "It applies to no translated resource, or another value takes precedence.",
);

function isMeaningless({ name, attributes }: SourceElement, parent: SourceElement): boolean {
  const key = attributes.get("name") ?? "";
  if (name === "status") return parent.name === "cib";
  if (name === "op") return MEANINGLESS_ACTIONS.has(key);
  if (name !== "nvpair") return false;
  if (parent.name === "meta_attributes") return MEANINGLESS_META.has(key);
  if (parent.name !== "cluster_property_set") return false;
  const value = attributes.get("value");
  const isAsMuster =
    (key === "no-quorum-policy" && value === "stop") ||
    (["maintenance-mode", "stop-all-resources"].includes(key) && booleanOf(value) === false);
  return isAsMuster || MEANINGLESS_OPTIONS.has(key);
}

function pairText(name: string, value: string, isShown = true): string {
  return `${printable(name, 64)}=${isShown && !isSecret(name, value) ? printable(value, 80) : HIDDEN}`;
}

function descendants(element: SourceElement, isWanted: (one: SourceElement) => boolean): SourceElement[] {
  return element.children.flatMap((child) => [...(isWanted(child) ? [child] : []), ...descendants(child, isWanted)]);
}

function describe(element: SourceElement, parent: SourceElement, only?: readonly string[]): string {
  const { name, attributes } = element;
  const pairs = (keys: Iterable<string>): string[] =>
    [...keys]
      .filter((key) => key !== "id")
      .map((key) => pairText(key, attributes.get(key)!, !/^(value|description)$/.test(key)));
  const head = [printable(name, 64), name === "op" ? printable(attributes.get("name") ?? "") : printable(idOf(element))]
    .join(" ")
    .trim();
  if (only !== undefined) return `${pairs(only).join(" ")} of ${head}`;
  const key = attributes.get("name");
  if (name === "nvpair" && key !== undefined) {
    const value = attributes.get("value") ?? "";
    // The parameters of agents are secret unless they are known to be plain. So is what agents store in the CIB.
    const isPlain =
      parent.name === "meta_attributes" ||
      isKnownPlain("", key, value) ||
      REASONS.has(key) ||
      /^\d{1,3}s?$|^(true|false)$/.test(value);
    return pairText(key, value, isPlain);
  }
  const inner = descendants(element, (one) => RESOURCES.has(one.name) || one.name === "resource_ref");
  const within = inner.length === 0 ? [] : [`with ${inner.map((one) => printable(idOf(one))).join(", ")}`];
  return [head, ...pairs(attributes.keys().filter((one) => name !== "op" || one !== "name")), ...within].join(" ");
}

export const CIB: Dialect = {
  isContainer: (element) => (CONTAINERS.has(element.name) || SETS.has(element.name)) && isPlainSet(element),
  isMeaningless,
  isMeaninglessAttribute: ({ name }, attribute) =>
    attribute === "id" || (name === "cib" && CIB_RECORDS.has(attribute)) || (SETS.has(name) && attribute === "score"),
  describe,
  reasonFor({ name, attributes }) {
    if (SETS.has(name) || name === "operations") return "It depends on a rule, or refers to another element.";
    return REASONS.get(name === "nvpair" ? (attributes.get("name") ?? "") : name) ?? NO_EQUIVALENT;
  },
};
