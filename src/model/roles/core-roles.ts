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

/** The role of a disk, as people see it; null = it is unused. */
export function userOfDisk({ role }: { readonly role: string }): string | null {
  return role === AVAILABLE_STORAGE ? null : role;
}

/** A role as a plan names it. */
export function roleLabel(name: string): string {
  return name === CORE_GROUP ? "(cluster address)" : name === AVAILABLE_STORAGE ? "(unused disks)" : name;
}
