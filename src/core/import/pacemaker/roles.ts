import { LOCAL_DATA } from "../../../model/properties/generic-service.ts";
import { agentDirectoryOf } from "../../../model/roles/agent-data.ts";
import { localDataOf, serviceDirectoriesOf } from "../../../model/roles/service-data.ts";
import { serviceTemplateOf } from "../../../model/roles/service-templates.ts";
import { DRBD_RESOURCE_NAME } from "../../../model/storage/plain-drbd.ts";
import { diskStep } from "../by-hand.ts";
import { isWorkload } from "../draft.ts";
import type { Part, Role } from "../draft.ts";
import type { Relation } from "./links.ts";
import { DRBD_REASON, isDrbdDevice } from "./primitives.ts";
import { MEMBERS_MAX } from "./resources.ts";
import { INFINITY } from "./settings.ts";
import type { Drbd, Service, Site } from "./site.ts";

/** Forms the roles: it joins the services that act as one group, and gives each role its DRBD resources as disks. */

const FURTHER_VOLUME =
  "Muster cannot adopt a DRBD resource with several volumes. Create disks on empty devices, and copy the files.";

export function formRoles(site: Site, relations: readonly Relation[]): void {
  for (const services of joined(site, relations)) {
    const parts = services.flatMap((service) => service.parts);
    const named =
      services.find(({ element }) => element.name === "group") ??
      services.find((service) => service.parts.some(isWorkload)) ??
      services[0]!;
    const origins = services.flatMap((service) => service.origins);
    const role = site.draft.addRole(named.name, parts, origins);
    role.instances = named.instances;
    role.isStopped = parts.every(({ isStopped }) => isStopped);
    for (const service of services) {
      service.role = role;
      site.ledger.place(service.element, ["roles", role.name]);
    }
  }
  linkDisks(site, relations);
}

/**
 * A mandatory colocation joins two services if they are ordered too, as in a group, or if one has only addresses and
 * disks, which serve the other. Any other colocation becomes a rule.
 */
function joined(site: Site, relations: readonly Relation[]): Service[][] {
  const pairsOf = (isOrder: boolean): (readonly [Service, Service])[] =>
    relations
      .filter((relation) => relation.isOrder === isOrder && relation.score === INFINITY)
      .flatMap(({ links }) => links)
      .flatMap(({ dependent, provider }) => {
        const [one, other] = [dependent, provider].map(({ id }) => site.targets.get(id)?.service);
        const isSingle = (one?.instances ?? other?.instances) === undefined;
        return one && other && isSingle && !dependent.isPromoted && !provider.isPromoted ? [[one, other] as const] : [];
      });
  const later = new Map<Service, Set<Service>>();
  for (const [one, other] of pairsOf(true)) later.getOrInsertComputed(other, () => new Set()).add(one);
  const sets = new Map(site.services.map((service) => [service, [service]]));
  for (const [one, other] of pairsOf(false)) {
    const isOrdered = later.get(one)?.has(other) === true || later.get(other)?.has(one) === true;
    const isAccessory = !one.parts.some(isWorkload) || !other.parts.some(isWorkload);
    if (sets.get(one) === sets.get(other) || !(isOrdered || isAccessory)) continue;
    const both = [...sets.get(other)!, ...sets.get(one)!];
    if (both.flatMap(({ parts }) => parts).length <= MEMBERS_MAX) for (const service of both) sets.set(service, both);
  }
  return [...new Set(sets.values())];
}

function linkDisks(site: Site, relations: readonly Relation[]): void {
  const byResource = new Map(site.drbds.values().map((drbd) => [drbd.resource, drbd]));
  const colocated = new Map<Role, Set<Drbd>>();
  for (const { links } of relations.filter(({ isOrder, score }) => !isOrder && score === INFINITY))
    for (const { dependent, provider } of links) {
      const [promoted, user] = provider.isPromoted ? [provider, dependent] : [dependent, provider];
      const role = site.targets.get(user.id)?.service.role;
      const drbd = site.drbds.get(promoted.id);
      if (role && drbd && promoted.isPromoted) colocated.getOrInsertComputed(role, () => new Set()).add(drbd);
    }
  for (const role of site.draft.roles) {
    const disks = role.parts.filter(({ kind }) => kind === "disk");
    const deviceOf = (part: Part): string => site.fileSystems.get(part)!.device;
    const candidates = [...(colocated.get(role) ?? [])];
    // The CIB does not show which resource a minor number belongs to, so that is certain only if there is one of each.
    const isOnly = candidates.length === 1 && disks.map(deviceOf).filter(isDrbdDevice).length === 1;
    for (const disk of disks) {
      const { element, device } = site.fileSystems.get(disk)!;
      const stated = /^\/dev\/drbd\/by-res\/([^/]+)/.exec(device)?.[1];
      const guessed = isOnly && isDrbdDevice(device) ? candidates[0] : undefined;
      const drbd = stated === undefined ? guessed : byResource.get(stated);
      const drbdResource = drbd?.resource ?? stated;
      disk.id = site.draft.resourceNames.claim(drbdResource ?? disk.id);
      if (drbd !== undefined && drbd.role === undefined) {
        drbd.role = role;
        role.origins.push(...drbd.origins);
        site.ledger.place(drbd.element, ["roles", role.name]);
      }
      if (/^\/dev\/drbd\/by-res\/[^/]+\/[1-9]/.test(device)) site.ledger.note(element, "manual", FURTHER_VOLUME);
      else if (drbdResource !== undefined && DRBD_RESOURCE_NAME.test(drbdResource))
        site.draft.adoptedDisks.set(disk.id, drbdResource);
      else site.ledger.note(element, "manual", diskStep({ name: disk.id, device, isDrbd: isDrbdDevice(device) }));
    }
    const mountPoints = disks.map(({ value }) => value);
    if (role.instances === undefined) for (const part of role.parts) keepDataInPlace(part, mountPoints);
    for (const part of role.parts) keepOwnConfiguration(part);
  }
  for (const { element, role } of site.drbds.values())
    if (role === undefined) site.ledger.decline(element, DRBD_REASON);
}

/**
 * Pacemaker leaves the data of a service where its own configuration has them. Without LocalData, Muster would refuse
 * the role, or copy the node's usual data directory to the disk and use that copy.
 */
function keepDataInPlace({ kind, value, properties }: Part, mountPoints: readonly string[]): void {
  const texts = Object.fromEntries([...properties].filter(([, one]) => typeof one === "string")) as Record<
    string,
    string
  >;
  if (kind === "agent" && agentDirectoryOf(value, texts) !== undefined) {
    if (localDataOf(value, texts, mountPoints).length > 0) properties.set(LOCAL_DATA, true);
  } else if (kind === "unit") {
    const values = { ServiceName: value };
    // Only the nodes know whether another unit declares a StateDirectory.
    const isOnDisk = serviceDirectoriesOf(values).length > 0 && localDataOf("", values, mountPoints).length === 0;
    if (!isOnDisk) properties.set(LOCAL_DATA, true);
  }
}

/** For some units, Muster adds settings and a health check, which a server on other ports would fail. */
function keepOwnConfiguration({ kind, value, properties }: Part): void {
  const template = kind === "unit" ? serviceTemplateOf(value) : null;
  for (const name of Object.keys(template?.settings ?? {})) properties.set(name, "");
  if (template !== null && serviceDirectoriesOf({}, value).length > 0) properties.set("AddRoleSettings", false);
}
