import { IMAGE, imageNameOf, isInRegistry, isPinned } from "../../model/containers/images.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord, ResourceTypeRecord } from "../../model/objects.ts";
import { SERVICE_NAME } from "../../model/properties/generic-service.ts";
import { builtInResourceTypes, replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { isSealed } from "../../model/secrets.ts";
import { compareText } from "../state/order.ts";
import { resourcesOfRole } from "../state/prepared.ts";
import type { ClusterState } from "../state/state.ts";
import { databaseServerOf, hasData } from "./sources.ts";

/** What a role needs besides its settings and its data: what the nodes keep for it, and what only the user has. */

export interface Belongings {
  /** The resources with saved checkpoints. */
  readonly checkpointed: readonly ResourceRecord[];
  /** The types that come from modules in the directory of resource types. */
  readonly types: readonly ResourceTypeRecord[];
  /** The pinned images that no registry has. */
  readonly images: readonly string[];
}

const isAgent = (type: string): boolean => type.startsWith("ocf:");

/** @param role null = the configuration, whose backup has those of all roles without data */
export function belongingsOf(state: ClusterState, role: GroupId | null): Belongings {
  const { checkpoints, groups, resourceTypes } = state.tables;
  const roles = role === null ? wholeRoles(state).filter((id) => !hasData(state, groups.get(id)!)) : [role];
  const resources = roles.flatMap((id) => resourcesOfRole(state, id));
  const isOwn = (type: string): boolean => !isAgent(type) && !builtInResourceTypes.some(({ name }) => name === type);
  const types = new Set(resources.map(({ type }) => type).filter(isOwn));
  const images = resources.map(({ privateProperties }) => String(privateProperties[IMAGE] ?? ""));
  return {
    checkpointed: resources.filter(({ id }) => checkpoints.get(id)?.saved != null),
    types: resourceTypes
      .keys()
      .flatMap((key) => (types.has(resourceTypes.get(key)!.name) ? resourceTypes.get(key)! : [])),
    images: [...new Set(images.filter((image) => isPinned(image) && !isInRegistry(image)))],
  };
}

function wholeRoles({ tables: { groups } }: ClusterState): GroupId[] {
  return groups.keys().filter((id) => groups.get(id)!.instance === undefined);
}

/** For each role, what must be installed on the nodes of a new cluster, because no backup has it. */
export function prerequisitesOfRoles(state: ClusterState): { role: string; needs: string[] }[] {
  return wholeRoles(state)
    .map((id) => ({
      role: state.tables.groups.get(id)!.name,
      needs: [...new Set(resourcesOfRole(state, id).flatMap((one) => prerequisiteOf(one) ?? []))],
    }))
    .filter(({ needs }) => needs.length > 0)
    .sort((one, other) => compareText(one.role, other.role));
}

function prerequisiteOf(resource: ResourceRecord): string | null {
  const { type, privateProperties: values } = resource;
  const text = (name: string): string => String(values[name] ?? "");
  if (replicationPartOf(type) === "member") return `PostgreSQL ${text("Version")}`;
  if (isAgent(type)) return `the agent ${type}, and what it runs`;
  if (traitsOf(type).hasImages) return "QEMU, and the bridges and installation media of the guest";
  if (text(IMAGE) !== "") return isInRegistry(text(IMAGE)) ? `the registry of ${imageNameOf(text(IMAGE))}` : "Podman";
  if (text(SERVICE_NAME) !== "") return `the package of the unit ${text(SERVICE_NAME)}`;
  if (text("ScriptFilepath") !== "") return `the script ${text("ScriptFilepath")}`;
  if (values["Shares"] !== undefined) return "the packages of a file server";
  if (text("CommandLine") === "") return databaseServerOf(resource);
  return isSealed(text("CommandLine")) ? "its program" : `the program ${/\S+/.exec(text("CommandLine"))?.[0]}`;
}
