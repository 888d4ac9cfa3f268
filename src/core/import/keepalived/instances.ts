import { invalid } from "../../../model/errors.ts";
import { limits } from "../../../model/limits.ts";
import { Draft, mistakeInEntry, setDuration } from "../draft.ts";
import type { Part, Role } from "../draft.ts";
import type { Translation } from "../file.ts";
import { childrenNamed } from "../ledger.ts";
import type { SourceElement } from "../ledger.ts";
import { Block, secondsOf } from "./block.ts";
import { Checks } from "./checks.ts";
import { KEEPALIVED } from "./dialect.ts";
import { argumentsOf } from "./syntax.ts";

/** Each VRRP instance, or each sync group of them, becomes a role with their addresses. */

const PRIORITY =
  "This file does not name the nodes. List them by falling priority, as in: preferred-owners: [NODE1, NODE2]";

/** @throws MusterError MUSTER_INVALID_ARGUMENT if it is some other file */
export function translateKeepalived(root: SourceElement): Translation {
  if (!root.children.some(({ name }) => /^(vrrp_|virtual_server|global_defs$|static_|include|[@~$])/.test(name)))
    throw invalid("line 1", "it is not a configuration of keepalived: it has no block such as vrrp_instance");
  const draft = new Draft();
  const { ledger } = draft;
  const checks = new Checks(draft, root);
  const blocksOf = (keyword: string): Block[] => childrenNamed(root, keyword).map((one) => new Block(ledger, one));
  const instances = blocksOf("vrrp_instance");
  const groupOf = new Map<string, Block>();
  const names = new Set(instances.map(({ name }) => name));
  for (const group of blocksOf("vrrp_sync_group"))
    for (const line of group.lines("group")) {
      const members = [line.name, ...argumentsOf(line)];
      if (members.every((name) => names.has(name) && !groupOf.has(name)))
        ledger.consume(line, ...line.attributes.keys());
      for (const name of members) groupOf.getOrInsert(name, group);
    }
  for (const [owner, members] of Map.groupBy(instances, (instance) => groupOf.get(instance.name) ?? instance)) {
    const blocks = [...new Set([owner, ...members])];
    const parts = addressesOf(draft, members);
    const origins = blocks.map(({ element, name }) => `${element.name} ${name}`);
    const role = parts.length === 0 ? undefined : draft.addRole(owner.name, parts, origins);
    for (const { element } of blocks) {
      ledger.place(element, role === undefined ? ["roles"] : ["roles", role.name]);
      if (role === undefined) ledger.decline(element, "It has no IP address that a role can use.");
      else ledger.consume(element, "0");
    }
    if (role === undefined) continue;
    translateElection(role, members);
    checks.follow(role, blocks);
    const adapters = new Set(parts.map(({ properties }) => properties.get("Adapter")));
    for (const line of blocks.flatMap((block) => block.lines("track_interface")))
      if (adapters.has(line.name)) ledger.consume(line);
      else ledger.decline(line, "Muster watches only the adapters of the role's addresses.");
  }
  return { draft, remarks: ledger.remarks(root, KEEPALIVED) };
}

function addressesOf(draft: Draft, instances: readonly Block[]): Part[] {
  const parts: Part[] = [];
  for (const instance of instances) {
    const usual = instance.take("interface");
    for (const line of instance.lines("virtual_ipaddress", "virtual_ipaddress_excluded")) {
      const [address = "", ...masks] = line.name.split("/");
      const args = argumentsOf(line);
      const at = args.indexOf("dev");
      const list = (): string => [...parts.map(({ value }) => value), address].join(",");
      const part =
        parts.length >= limits.resourcesOfRole.max || mistakeInEntry({ address: list() }) !== undefined
          ? "The role cannot have this further address."
          : draft.addressPart(
              instance.name,
              address,
              masks.join("/") || undefined,
              at < 0 ? usual : (args[at + 1] ?? ""),
            );
      if (typeof part === "string") draft.ledger.decline(line, part);
      else {
        parts.push(part);
        const scope = args.indexOf("scope");
        const known = [
          ...(at < 0 ? [] : [at, at + 1]),
          ...(scope >= 0 && args[scope + 1] === "global" ? [scope, scope + 1] : []),
        ];
        draft.ledger.consume(line, ...known.map(String));
      }
    }
  }
  return parts;
}

/** The first instance decides. A differing value of another one in its sync group is named. */
function translateElection(role: Role, instances: readonly Block[]): void {
  // keepalived ignores nopreempt for an instance that begins as the master.
  const preempts = (one: Block): boolean => one.peek("nopreempt") === undefined || one.peek("state") === "MASTER";
  const first = instances[0]!;
  const conflict = "The first instance of its sync group has another setting.";
  if (preempts(first)) role.properties.set("AutoFailbackType", "allow");
  for (const instance of instances) {
    instance.translate("priority", () => PRIORITY);
    instance.translate("state", (state) => (/^(MASTER|BACKUP)$/i.test(state) ? undefined : "It is not a state."));
    for (const keyword of ["nopreempt", "preempt"])
      instance.translate(keyword, () => {
        if (keyword === "nopreempt" && preempts(instance)) return "keepalived ignores it with state MASTER.";
        return (keyword === "preempt") === preempts(first) ? undefined : conflict;
      });
    instance.translate("preempt_delay", (delay) => {
      if (delay !== first.peek("preempt_delay")) return conflict;
      if (!preempts(first) || first.peek("state") === "MASTER")
        return "keepalived ignores it with nopreempt, or with state MASTER.";
      return setDuration(role, "FailbackDelay", secondsOf(delay));
    });
    // By default, Muster detects a lost node sooner than three advertisements at one a second do.
    instance.translate("advert_int", (seconds) =>
      secondsOf(seconds) === 1000
        ? undefined
        : "The whole cluster has one DetectionTime. keepalived waits three intervals.",
    );
  }
}
