import { clusterFileShape } from "../../model/cluster-file/declaration.ts";
import { readShape } from "../../model/cluster-file/reading.ts";
import type { Surroundings } from "../../model/cluster-file/reading.ts";
import { MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";
import { addressBytes, isUsableAddress, isVersion6, normalizeAddress } from "../../model/networks/addresses.ts";
import { lengthOfMask, maskOf, refuseReservedAddress } from "../../model/networks/subnets.ts";
import { HIDDEN, PLAIN_MARK, seemsSecret } from "../../model/secret-forms.ts";
import { writeDuration } from "../../model/text/durations.ts";
import { withoutEdges } from "../../model/text/invisible.ts";
import { checkName } from "../state/resolve.ts";
import { Ledger } from "./ledger.ts";

/** The cluster that a translation builds. It becomes a cluster file, or the commands of `muster help`. */

/** A value that is never written into the cluster file or printed. */
export class Secret {
  /** For the name of its file. */
  readonly label: string;
  readonly content: string;

  constructor(label: string, content: string) {
    this.label = label;
    this.content = content;
  }

  /** Whether the reader of cluster files would get the same value back from a file. */
  get fitsFile(): boolean {
    try {
      return this.content !== HIDDEN && withoutEdges(this.content) === this.content;
    } catch {
      return false;
    }
  }
}

export type Text = string | Secret;
/** A map is a list of NAME=VALUE. */
export type Value = Text | number | boolean | ReadonlyMap<string, Text>;

/** A future resource. */
export interface Part {
  readonly kind: "address" | "disk" | "unit" | "agent" | "program";
  /** In the source. For a disk, it becomes the name of the cluster disk. */
  id: string;
  /** The address, mount point, unit, type of the agent, or command line. */
  readonly value: string;
  readonly properties: Map<string, Value>;
  readonly needs: Set<Part>;
  isStopped?: boolean;
}

export interface Role {
  readonly name: string;
  /** What it was made from, as the source calls it. */
  readonly origins: string[];
  readonly parts: readonly Part[];
  readonly properties: Map<string, Value>;
  readonly startsAfter: Set<Role>;
  instances?: number | "all" | undefined;
  user?: string | undefined;
  preferredOwners?: readonly string[];
  possibleOwners?: readonly string[];
  /** The old cluster does not run it, so the takeover does not start it. */
  isStopped?: boolean;
}

export interface Rule {
  readonly name: string;
  readonly origin: string;
  readonly isTogether: boolean;
  readonly isSoft: boolean;
  readonly roles: readonly Role[];
}

export interface FencedNode {
  readonly origins: string[];
  readonly agent: string;
  readonly parameters: ReadonlyMap<string, Text>;
}

/** It leaves space for suffixes such as " address 12". */
const NAME_LENGTH = limits.name.max - 20;

/** Valid names that differ from each other. */
export class Names {
  readonly #taken = new Set<string>();
  readonly #lastNumbers = new Map<string, number>();

  claim(wanted: string): string {
    const plain = wanted
      .replaceAll(/[^\w.-]/g, "-")
      .replace(/^[_.-]+/, "")
      .slice(0, NAME_LENGTH);
    const base = refusalOf(() => checkName(plain)) === undefined ? plain : `x${plain}`;
    let name = base;
    while (this.#taken.has(name.toLowerCase())) {
      const number = (this.#lastNumbers.get(base.toLowerCase()) ?? 1) + 1;
      this.#lastNumbers.set(base.toLowerCase(), number);
      name = `${base}-${number}`;
    }
    this.#taken.add(name.toLowerCase());
    return name;
  }
}

export class Draft {
  readonly ledger = new Ledger();
  readonly roles: Role[] = [];
  readonly rules: Rule[] = [];
  readonly nodes = new Map<string, FencedNode>();
  /** The DRBD resource of each, by the name of the cluster disk. */
  readonly adoptedDisks = new Map<string, string>();
  readonly resourceNames = new Names();
  readonly #roleNames = new Names();
  readonly #ruleNames = new Names();
  readonly #addresses = new Set<string>();

  addRole(wanted: string, parts: readonly Part[], origins: string[]): Role {
    const name = this.#roleNames.claim(wanted);
    const role: Role = { name, origins, parts, properties: new Map(), startsAfter: new Set() };
    this.roles.push(role);
    return role;
  }

  /** @returns why it is refused; undefined = it was added */
  addRule(wanted: string, rule: Omit<Rule, "name">): string | undefined {
    if (this.rules.length >= limits.affinityRules.max || rule.roles.length > limits.rolesOfAffinityRule.max)
      return "It exceeds Muster's limits for affinity rules.";
    this.rules.push({ ...rule, name: this.#ruleNames.claim(wanted) });
    return undefined;
  }

  /** @param mask a length or a dotted mask @returns a text if it is refused, with the reason */
  addressPart(id: string, text: string, mask: string | undefined, adapter: string | undefined): Part | string {
    const isAddress = refusalOf(() => addressBytes(text)) === undefined;
    if (!isAddress || !isUsableAddress(addressBytes(text))) return "It has no IP address that a host can use.";
    const address = normalizeAddress(text);
    if (this.#addresses.has(address)) return "An earlier entry has the same address.";
    const part = newPart("address", id, address);
    if (mask !== undefined) {
      const length = /^\d{1,3}$/.test(mask) ? Number(mask) : (lengthOfMask(mask) ?? 0);
      if (length < 1 || length > (isVersion6(address) ? 128 : 32)) return "The size of its subnet is not valid.";
      const reserved = refusalOf(() => refuseReservedAddress(address, length, "address"));
      if (reserved !== undefined) return "It is the first or the last address of its subnet, which Muster refuses.";
      if (isVersion6(address)) part.properties.set("PrefixLength", length);
      else part.properties.set("SubnetMask", maskOf(length));
    }
    if (adapter !== undefined && !/^\w[\w.@-]{0,14}$/.test(adapter)) return "The name of its adapter is not valid.";
    if (adapter !== undefined) part.properties.set("Adapter", adapter);
    this.#addresses.add(address);
    return part;
  }
}

export function newPart(kind: Part["kind"], id: string, value: string): Part {
  return { kind, id, value, properties: new Map(), needs: new Set() };
}

export function isWorkload({ kind }: Part): boolean {
  return kind !== "address" && kind !== "disk";
}

/** Whether a chain of edges leads from one item to the other. An item reaches itself. */
export function reaches<Item>(from: Item, to: Item, edgesOf: (item: Item) => Iterable<Item>): boolean {
  const seen = new Set([from]);
  for (const item of seen) for (const next of edgesOf(item)) seen.add(next);
  return seen.has(to);
}

/** The message of the MusterError that a check throws. */
export function refusalOf(check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof MusterError) return error.message;
    throw error;
  }
}

/** SNMP's password is called a community. */
export function isSecret(name: string, value: string): boolean {
  return seemsSecret(name, value) || /community/i.test(name);
}

/** Muster would strip the plain mark from a value that is written out, so such a value goes into a file too. */
export function textOrSecret(owner: string, name: string, value: string): Text {
  return isSecret(name, value) || value.startsWith(PLAIN_MARK) ? new Secret(`${owner}-${name}`, value) : value;
}

/** For checks that need no other files. */
export const NO_SURROUNDINGS: Surroundings = { path: String, content: () => "secret", passwordHash: String };

/** What the reader of cluster files has against the entry of a role. */
export function mistakeInEntry(entry: object): string | undefined {
  return readShape(clusterFileShape, { roles: { entry } }, NO_SURROUNDINGS).problems[0]?.text;
}

/**
 * Sets a property of all resources, or one of the health check or the stop of a program.
 *
 * @returns why the value is refused; undefined = it was set
 */
export function setChecked(target: Pick<Part, "properties">, name: string, value: string | number): string | undefined {
  const mistake = mistakeInEntry({ program: "true", properties: { [name]: value } });
  if (mistake !== undefined) return `The value does not fit ${name}: ${mistake}`;
  target.properties.set(name, value);
  return undefined;
}

/** As {@link setChecked}. @param ms null = the source has no valid duration */
export function setDuration(target: Pick<Part, "properties">, name: string, ms: number | null): string | undefined {
  return ms === null ? "It is not a duration." : setChecked(target, name, writeDuration(Math.round(ms)));
}

/** Muster repeats a failed check after this time, unless the interval is shorter. */
export const RECHECK_MS = 5_000;

/**
 * A test that every node runs, such as a tracking script. An instance of its role is online only where the command
 * passes, and a same-node rule makes other roles follow those instances (docs/reference/instances.md).
 */
export function checkPart(id: string, command: string): Part {
  const part = newPart("program", id, "sleep infinity");
  part.properties.set("HealthCheckCommand", isSecret("", command) ? new Secret(`${id}-check`, command) : command);
  // By default, a node whose fault is over would stay excluded for up to five minutes.
  part.properties.set("RetryPeriodOnFailure", writeDuration(RECHECK_MS));
  return part;
}
