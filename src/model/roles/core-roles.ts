import { AVAILABLE_STORAGE } from "../storage/disks.ts";

/**
 * Windows keeps the cluster's own address and its unused disks in two roles, and so does the core. The API, the CIM
 * providers and the cmdlets list them. The command line and the console show a setting and unused disks instead.
 */

export const CORE_GROUP = "Cluster Group";
export const CORE_ADDRESS = "Cluster IP Address";

export function isCoreRole(name: string): boolean {
  return name === CORE_GROUP || name === AVAILABLE_STORAGE;
}

export function withoutCoreRoles<Role extends { readonly name: string }>(roles: readonly Role[]): Role[] {
  return roles.filter(({ name }) => !isCoreRole(name));
}

/** The numbers of roles that every view shows. `missing` are those that are set to online, and are not. */
export function countRoles(all: readonly Readonly<Record<"name" | "state" | "wantedState", string>>[]) {
  const roles = withoutCoreRoles(all);
  const inState = (wanted: string): number => roles.filter(({ state }) => state === wanted).length;
  const missing = roles.filter(({ state, wantedState }) => wantedState === "Online" && state !== "Online").length;
  return { roles: roles.length, online: inState("Online"), missing, inState };
}

/** The role of a disk, as people see it; null = it is unused. */
export function userOfDisk({ role }: { readonly role: string }): string | null {
  return role === AVAILABLE_STORAGE ? null : role;
}

/** A role as a plan names it. */
export function roleLabel(name: string): string {
  return name === CORE_GROUP ? "(cluster address)" : name === AVAILABLE_STORAGE ? "(unused disks)" : name;
}
