import { limits } from "../../../model/limits.ts";
import { checkName } from "../../state/resolve.ts";
import { Draft, refusalOf } from "../draft.ts";
import type { Part, Role } from "../draft.ts";
import { childrenNamed } from "../ledger.ts";
import type { Ledger, SourceElement } from "../ledger.ts";
import { idOf, Settings } from "./settings.ts";

/** What the steps of the translation of a CIB share. */

/** A primitive with its template. */
export interface Primitive {
  readonly element: SourceElement;
  readonly id: string;
  readonly standard: string;
  readonly provider: string;
  readonly type: string;
  readonly parameters: Settings;
  readonly meta: Settings;
  readonly operations: readonly SourceElement[];
}

/** A top-level primitive, group or clone. Constraints may join several of them to one role. */
export interface Service {
  readonly element: SourceElement;
  /** For its role. */
  name: string;
  readonly origins: string[];
  readonly parts: Part[];
  instances?: number | "all";
  /** The sum of those of its members. */
  stickiness?: number;
  role?: Role;
}

/** What a constraint can name: a service, or a member of it. */
export interface Target {
  readonly service: Service;
  readonly parts: readonly Part[];
}

/** A promotable clone of DRBD with one primary. */
export interface Drbd {
  readonly element: SourceElement;
  readonly origins: readonly string[];
  readonly resource: string;
  /** The role that has it as a disk. */
  role?: Role;
}

export interface FileSystem {
  readonly element: SourceElement;
  readonly device: string;
}

/** A clone of the agent ping. */
export interface Ping {
  readonly service: Service;
  /** What each host that answers adds to the node's attribute. */
  readonly multiplier: number;
}

export class Site {
  readonly draft = new Draft();
  readonly ledger: Ledger = this.draft.ledger;
  readonly options: Settings;
  readonly nodes: string[] = [];
  readonly services: Service[] = [];
  /** These three are by the ids that constraints use. */
  readonly targets = new Map<string, Target>();
  readonly drbds = new Map<string, Drbd>();
  readonly fencedBy = new Map<string, readonly string[]>();
  /** By the attribute that each sets. */
  readonly pings = new Map<string, Ping>();
  readonly fileSystems = new Map<Part, FileSystem>();
  readonly #sections: ReadonlyMap<string, SourceElement>;

  constructor(configuration: SourceElement) {
    this.#sections = new Map(configuration.children.toReversed().map((section) => [section.name, section]));
    this.options = new Settings(this.ledger, "cluster_property_set", [this.section("crm_config")]);
    for (const node of childrenNamed(this.section("nodes"), "node")) this.#addNode(node);
    const places = { nodes: "nodes", "fencing-topology": "nodes", resources: "roles", constraints: "rules" };
    for (const [name, section] of Object.entries({ ...places, rsc_defaults: "roles", op_defaults: "roles" }))
      if (this.#sections.has(name)) this.ledger.place(this.section(name)!, [section]);
  }

  section(name: string): SourceElement | undefined {
    return this.#sections.get(name);
  }

  /** Records that a constraint is a part of the role. */
  credit(role: Role, constraint: SourceElement): void {
    role.origins.push(idOf(constraint));
    this.ledger.place(constraint, ["roles", role.name]);
  }

  #addNode(node: SourceElement): undefined {
    const name = node.attributes.get("uname") ?? "";
    if (!["member", "normal"].includes(node.attributes.get("type") ?? "member"))
      return this.ledger.decline(node, "Every node of Muster is a full member.");
    const isKnown = this.nodes.some((one) => one.toLowerCase() === name.toLowerCase());
    if (isKnown || name.startsWith("_") || refusalOf(() => checkName(name)) !== undefined)
      return this.ledger.decline(node, "Its name is not valid in Muster, or another node has it.");
    if (this.nodes.length === limits.nodes.max) return this.ledger.decline(node, "It exceeds Muster's limit of nodes.");
    this.nodes.push(name);
    this.ledger.consume(node, "uname", "type");
    this.ledger.place(node, ["nodes", name]);
    const attributes = new Settings(this.ledger, "instance_attributes", [node]);
    attributes.expect("standby", false);
    attributes.expect("maintenance", false);
  }
}
