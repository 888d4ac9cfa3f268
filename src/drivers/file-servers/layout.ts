/** Where a file server keeps its files on a node. Everything in the run directory is created again at each start. */

export const RUN_ROOT = "/run/muster-files";

export interface Layout {
  readonly run: string;
  readonly smbConf: string;
  /** The directory that its programs see as /etc. */
  readonly etc: string;
  readonly passwords: string;
  readonly ganeshaConf: string;
}

/** @param resource the id of the resource; each instance has its own */
export function layoutOf(resource: string): Layout {
  const run = `${RUN_ROOT}/${resource}`;
  return {
    run,
    smbConf: `${run}/smb.conf`,
    etc: `${run}/etc`,
    passwords: `${run}/smbpasswd`,
    ganeshaConf: `${run}/ganesha.conf`,
  };
}
