import { invalid } from "../errors.ts";
import type { PropertyBag } from "../properties/definition.ts";

/** How a shared volume names a file system of Ceph (docs/how-to/volumes.md). */

/** A Ceph cluster, and the key for it. */
export interface CephClient {
  /** Ceph's user, without "client.". */
  readonly user: string;
  /** The path of ceph.conf; null = Ceph's default. */
  readonly configuration: string | null;
}

export interface CephFileSystem extends CephClient {
  readonly fileSystem: string;
}

export const CEPH_USER = "muster";
/** None begins with "-", and none needs quotes. */
const WORD = /^\w[\w.-]{0,95}$/;

/** @param values private properties of a Volume Server */
export function cephFileSystemOf(values: PropertyBag): CephFileSystem {
  const { CephFileSystem = "", CephUser = CEPH_USER, CephConfiguration = "" } = values;
  return {
    fileSystem: String(CephFileSystem),
    user: String(CephUser),
    configuration: CephConfiguration === "" ? null : String(CephConfiguration),
  };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkCephFileSystem({ fileSystem, user, configuration }: CephFileSystem): void {
  const rule = "it must have up to 96 letters, digits, _, . and -, and must not begin with . or -";
  if (!WORD.test(fileSystem)) throw invalid("CephFileSystem", rule);
  if (!WORD.test(user)) throw invalid("CephUser", rule);
  if (configuration?.startsWith("/") === false) throw invalid("CephConfiguration", "it must be an absolute path");
}
