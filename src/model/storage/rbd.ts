import type { DiskSpec, SeenDisk } from "./disks.ts";

/** How a cluster disk names a Ceph RBD image (docs/how-to/ceph.md). */

export const RBD_PREFIX = "rbd:";
/** Size limits of a new image. */
export const IMAGE_BYTES = { min: 16 * 1024 ** 2, max: 512 * 1024 ** 4 } as const;

export type ImageName = Pick<DiskSpec, "id" | "settings">;

export interface RbdImage {
  readonly pool: string;
  readonly name: string;
  /** "POOL/IMAGE". */
  readonly path: string;
  /** Ceph's user, without "client.". */
  readonly user: string;
  /** The path of ceph.conf; null = Ceph's default. */
  readonly configuration: string | null;
  /** After this time the kernel fails a request that Ceph has not answered. */
  readonly timeoutSeconds: number;
}

/** None begins with "-", and none needs quotes in a shell or among the options of the kernel. */
const WORD = String.raw`\w[\w.-]{0,95}`;
const ID = new RegExp(`^${RBD_PREFIX}(${WORD})/(${WORD})$`);
const SETTINGS = new Map([
  ["user", new RegExp(`^${WORD}$`)],
  ["conf", /^\/.+$/],
  ["timeout", /^[1-9]\d{0,3}$/],
]);

/** @throws Error, as a clause, if the id or a setting is wrong */
export function rbdImageOf({ id, settings }: ImageName): RbdImage {
  const [, pool, name] = ID.exec(id) ?? [];
  if (pool === undefined || name === undefined)
    throw new Error(`'${id}' is not of the form rbd:POOL/IMAGE, with names of letters, digits, '_', '.' and '-'`);
  for (const [key, value] of Object.entries(settings))
    if (SETTINGS.get(key)?.test(value) !== true)
      throw new Error(`the setting ${key}=${value} is none of user=NAME, conf=/PATH and timeout=SECONDS`);
  const { user = "muster", conf = null, timeout = "90" } = settings;
  return { pool, name, path: `${pool}/${name}`, user, configuration: conf, timeoutSeconds: Number(timeout) };
}

/** An image operation for a node. */
export type ImageOrder = ImageName &
  (
    | { readonly action: "inspect" }
    | { readonly action: "create" | "enlarge"; readonly sizeBytes: number; readonly dryRun: boolean }
  );

export interface ImageAnswer {
  /** Why it failed, as a clause with the next step; null = it succeeded. */
  readonly problem: string | null;
  /** The result of an inspection. */
  readonly disk: SeenDisk | null;
  /** Clauses with the next step. */
  readonly warnings: readonly string[];
}
