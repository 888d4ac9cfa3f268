import { limits } from "../../../model/limits.ts";
import { isSecret, setChecked } from "../draft.ts";
import { childrenNamed } from "../ledger.ts";
import type { SourceElement } from "../ledger.ts";
import { translateFencing } from "./fencing.ts";
import { dismissTimes, translateFailurePolicy } from "./operations.ts";
import { DRBD_REASON, partOf } from "./primitives.ts";
import { addScores, booleanOf, idOf, isPlainSet, scoreOf, Settings } from "./settings.ts";
import type { Primitive, Service, Site } from "./site.ts";

/** The section `resources`: primitives, groups and clones become services, DRBD resources and fence agents. */

/** With more, the dependencies of a resource could exceed the length that a cluster file allows. */
export const MEMBERS_MAX = 64;
/** The further ones are named. It bounds the work for a template that many primitives use. */
const OPERATIONS_MAX = 32;

export function translateResources(site: Site): void {
  new ResourceReader(site).read();
}

class ResourceReader {
  readonly #site: Site;
  readonly #templates: ReadonlyMap<string, SourceElement>;
  readonly #summaries = new Map<SourceElement, { operations: SourceElement[]; isPlain: boolean }>();
  readonly #devices: Primitive[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.#templates = new Map(childrenNamed(site.section("resources"), "template").map((one) => [idOf(one), one]));
  }

  read(): void {
    const site = this.#site;
    for (const element of childrenNamed(site.section("resources"), "primitive", "group", "clone", "master")) {
      const service: Service = { element, name: idOf(element), origins: [], parts: [] };
      if (element.name === "clone" || element.name === "master") this.#clone(service);
      else this.#members(service, element, []);
      if (service.parts.length === 0) continue;
      site.services.push(service);
      site.targets.set(idOf(element), { service, parts: service.parts });
    }
    translateFencing(site, this.#devices);
  }

  #clone(service: Service): undefined {
    const { ledger, nodes } = this.#site;
    const { element } = service;
    const [inner] = childrenNamed(element, "primitive", "group");
    if (inner === undefined) return ledger.decline(element, "It is empty.");
    const meta = new Settings(ledger, "meta_attributes", [element, this.#site.section("rsc_defaults")]);
    ledger.consume(element);
    meta.expect("clone-node-max", 1);
    meta.expect("globally-unique", false);
    meta.expect("ordered", false);
    if (element.name === "master" || booleanOf(meta.take("promotable")) === true)
      return this.#promotable(element, inner, meta);
    if (booleanOf(meta.peek("globally-unique")) === true || (scoreOf(meta.peek("clone-node-max")) ?? 1) !== 1)
      return ledger.decline(element, "The instances of a role are all alike, and a node runs at most one.");
    const count = scoreOf(meta.take("clone-max") ?? "INFINITY");
    if (count === null || count < 1) return ledger.decline(element, "Its clone-max allows no instance.");
    meta.expect("notify", false);
    service.instances = count >= (nodes.length || limits.nodes.max) ? "all" : count;
    service.name = idOf(inner);
    service.origins.push(idOf(element));
    this.#members(service, inner, [element]);
    this.#nameIfEmpty(service, element);
  }

  /** Otherwise only its members would be named. */
  #nameIfEmpty({ parts }: Service, element: SourceElement): void {
    if (parts.length === 0)
      this.#site.ledger.note(element, "differs", "It becomes no role, because none of its members does.");
  }

  #promotable(element: SourceElement, inner: SourceElement, meta: Settings): undefined {
    const site = this.#site;
    const primitive = inner.name === "primitive" ? this.#primitive(inner, [element]) : undefined;
    if (typeof primitive !== "object" || primitive.type !== "drbd")
      return site.ledger.decline(
        element,
        "Muster does not promote OCF agents. Use a replicated PostgreSQL, or instances with a primary. If this is " +
          "DRBD, it is the disk of the role that mounts it.",
      );
    const resource = primitive.parameters.take("drbd_resource");
    const primaries = meta.take("promoted-max") ?? meta.take("master-max") ?? "1";
    if (resource === undefined || primaries !== "1") return site.ledger.decline(element, DRBD_REASON);
    meta.expect("promoted-node-max", 1);
    meta.expect("master-node-max", 1);
    meta.expect("clone-max", 2);
    meta.expect("notify", true);
    if (/^(started|master|promoted)$/i.test(primitive.meta.peek("target-role") ?? ""))
      primitive.meta.take("target-role");
    dismissTimes(site, primitive);
    const drbd = { element, resource, origins: [idOf(element), primitive.id] };
    for (const id of drbd.origins) site.drbds.set(id, drbd);
  }

  /** @param element a primitive or a group @param outer the clone around it */
  #members(service: Service, element: SourceElement, outer: readonly SourceElement[]): undefined {
    const { ledger, targets } = this.#site;
    if (element.name === "primitive") return this.#member(service, element, outer);
    const members = childrenNamed(element, "primitive");
    const meta = new Settings(ledger, "meta_attributes", [element]);
    if (members.length > MEMBERS_MAX) return ledger.decline(element, `It has more than ${MEMBERS_MAX} members.`);
    if (booleanOf(meta.take("collocated")) === false)
      return ledger.decline(element, "The resources of a role are always on one node.");
    const isOrdered = booleanOf(meta.take("ordered")) !== false;
    ledger.consume(element);
    service.origins.push(idOf(element));
    for (const member of members) this.#member(service, member, [element, ...outer]);
    for (const [at, part] of service.parts.entries()) if (isOrdered && at > 0) part.needs.add(service.parts[at - 1]!);
    if (service.parts.length > 0) targets.set(idOf(element), { service, parts: service.parts });
    this.#nameIfEmpty(service, element);
  }

  #member(service: Service, element: SourceElement, parents: readonly SourceElement[]): undefined {
    const site = this.#site;
    const primitive = this.#primitive(element, parents);
    if (typeof primitive === "string") return site.ledger.decline(element, primitive);
    if (primitive.standard === "stonith") return void this.#devices.push(primitive);
    const { id, meta } = primitive;
    if (meta.peek("remote-node") !== undefined || meta.peek("container") !== undefined)
      return site.ledger.decline(element, "Muster runs no resources inside a guest. Let the guest join the cluster.");
    const part = partOf(site, primitive, service);
    if (typeof part === "string") return site.ledger.decline(element, part);
    if (part.kind !== "program") translateFailurePolicy(primitive, part);
    meta.translate("target-role", (value) => {
      part.isStopped = /^stopped$/i.test(value);
      return /^(started|stopped|#default)$/i.test(value) ? undefined : "Only Started and Stopped apply to a role.";
    });
    meta.translate("resource-stickiness", (value) => {
      const score = scoreOf(value);
      if (score === null || score < 0) return "Muster does not move a role for the sake of moving.";
      service.stickiness = addScores(service.stickiness ?? 0, score);
      return undefined;
    });
    const description = element.attributes.get("description");
    if (description && !isSecret("", description) && setChecked(part, "Description", description) === undefined)
      site.ledger.consume(element, "description");
    service.parts.push(part);
    service.origins.push(id);
    site.targets.set(id, { service, parts: [part] });
  }

  /** @returns a text if its parameters cannot be determined */
  #primitive(element: SourceElement, parents: readonly SourceElement[]): Primitive | string {
    const { ledger } = this.#site;
    const reference = element.attributes.get("template");
    const template = this.#templates.get(reference ?? "");
    if (reference !== undefined && template === undefined) return "Its template does not exist.";
    const sources = template === undefined ? [element] : [element, template];
    const summaries = sources.map((source) => this.#summaries.getOrInsertComputed(source, summaryOf));
    if (!summaries.every(({ isPlain }) => isPlain))
      return "Its parameters depend on a rule, or refer to those of another resource.";
    const parameters = new Settings(ledger, "instance_attributes", sources);
    if (parameters.size > limits.propertiesOfType.max) return "It has more parameters than a resource of Muster can.";
    const meta = new Settings(ledger, "meta_attributes", [...sources, ...parents, this.#site.section("rsc_defaults")]);
    meta.expect("is-managed", true);
    meta.expect("maintenance", false);
    meta.expect("allow-migrate", false);
    meta.expect("priority", 0);
    ledger.consume(element, "template");
    ledger.consume(sources.at(-1)!, "class", "provider", "type");
    const { attributes } = sources.at(-1)!;
    return {
      element,
      id: idOf(element),
      standard: attributes.get("class") ?? "",
      provider: attributes.get("provider") ?? "",
      type: attributes.get("type") ?? "",
      parameters,
      meta,
      operations: summaries.flatMap(({ operations }) => operations),
    };
  }
}

function summaryOf(source: SourceElement): { operations: SourceElement[]; isPlain: boolean } {
  const operations = childrenNamed(source, "operations").flatMap((list) => childrenNamed(list, "op"));
  const sets = childrenNamed(source, "instance_attributes");
  const isPlain = sets.every(
    (set) => isPlainSet(set) && set.children.every(({ attributes }) => !attributes.has("id-ref")),
  );
  return { operations: operations.slice(0, OPERATIONS_MAX), isPlain };
}
