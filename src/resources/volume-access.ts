import { flushVolume, mountOfVolume } from "../drivers/storage/volumes/mount-point.ts";
import { checkVolumeName, VOLUME_ACCESS, volumePath } from "../model/storage/volumes.ts";
import { muster } from "../model/text/quote.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { Health } from "../monitor/resource-type.ts";
import { TIMER_MAX_MS, withinMs } from "../platform/clock.ts";
import { text } from "./application-place.ts";
import { builtIn } from "./built-in.ts";

const REPORT_MS = 5_000;

interface Access {
  readonly name: string;
  /** The source and options of the mount that the role has started on; null = it has not started. */
  mount: string | null;
  flushed: Promise<boolean> | null;
}

/**
 * Volume Access: a role's use of a shared volume. The service mounts the volume, and the core decides when the role may
 * start. This fails the role when that mount is gone, and keeps it from starting elsewhere with writes still unsent.
 */
export const volumeAccess = defineResourceType<Access>({
  ...builtIn(VOLUME_ACCESS),
  startsNoPrograms: true,

  validate: (values) => void checkVolumeName(values["Volume"], "Volume"),

  open: ({ values }) => ({ name: text(values, "Volume"), mount: null, flushed: null }),

  online(_context, access) {
    access.mount = identityOf(access.name);
    if (access.mount === null)
      throw new Error(`${volumePath(access.name)} is not mounted. See: ${muster`volume show ${access.name}`}`);
  },

  looksAlive: (_context, access) => hasMount(access),

  isAlive: (_context, access): Health =>
    hasMount(access) || { reason: `the mount of ${volumePath(access.name)} was discarded`, isFinal: true },

  async clear(_context, access) {
    if (!hasMount(access)) return null;
    access.flushed ??= flushVolume(access.name, TIMER_MAX_MS);
    const isSent = await withinMs(access.flushed, REPORT_MS, false);
    return isSent ? null : `its writes wait for the volume. See: ${muster`volume show ${access.name}`}`;
  },
});

function hasMount({ name, mount }: Access): boolean {
  return mount !== null && identityOf(name) === mount;
}

function identityOf(name: string): string | null {
  const mount = mountOfVolume(name);
  return mount === null ? null : `${mount.source} ${mount.options}`;
}
