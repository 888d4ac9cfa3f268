import type { DatabaseSource } from "./backups/contents.ts";
import { isFormerContainer } from "./containers/former.ts";
import { publishedPortsOf } from "./containers/settings.ts";
import { CONTAINER } from "./containers/types.ts";
import { continuesData, volumesIn } from "./containers/volumes.ts";
import { readShareConfiguration } from "./file-servers/settings.ts";
import { FILE_SERVER, SCALE_OUT_FILE_SERVER } from "./file-servers/types.ts";
import type { PropertyBag } from "./properties/definition.ts";
import { POSTGRESQL_SERVER, programsOf } from "./replicas/postgresql.ts";
import { diskFile, ISCSI_TARGET_SERVER, iscsiDirectory, readIscsiSettings } from "./storage/iscsi.ts";
import { withLiveValues } from "./vms/live-changes.ts";
import { diskSourcesOf, VIRTUAL_MACHINE } from "./vms/spec.ts";

/**
 * The traits that depend on the private properties of a resource. They are apart from the others (resource-traits.ts)
 * because the record of a type is plain data. A reader throws a MusterError if the values are invalid.
 */
export interface ResourceReaders {
  /** The TCP ports at which it serves clients; absent = its Port, and that of its HealthCheckUrl. */
  readonly clientPorts?: (values: PropertyBag) => number[];
  /** Whether it has a health check even without a URL or a command. */
  readonly hasOwnCheck?: (values: PropertyBag) => boolean;
  /**
   * The places of its data; absent = its data directory.
   *
   * @param mountPoint that of the first disk that it depends on
   */
  readonly usedPlaces?: (values: PropertyBag, mountPoint: () => string | undefined) => UsedPlace[];
  /** Whether wanted values lead to the present data; absent = a property that marks its data has the same value. */
  readonly continuesData?: (wanted: PropertyBag, present: PropertyBag) => boolean;
  /** Whether it also fills the directory in which Podman keeps images and writable layers on its node. */
  readonly usesImageStore?: (values: PropertyBag) => boolean;
  /** The database that it runs; absent = the one that its property DatabaseServer names, if any. */
  readonly database?: (values: PropertyBag) => Pick<DatabaseSource, "kind" | "directory" | "programs">;
  /** The values that it runs with, once it has applied those parts of the configured ones that need no restart. */
  readonly withLiveValues?: (running: PropertyBag, configured: PropertyBag) => PropertyBag;
}

export interface UsedPlace {
  /** It may be empty, or of a kind that is not checked. */
  readonly place: string;
  /** For messages, such as "the share 'hr'". */
  readonly what: string;
  /** Other roles may keep their data below it. */
  readonly isOpen?: true;
}

const SHARE_PORTS = { smb: 445, nfs: 2049 } as const;

const ofFileServers: ResourceReaders = {
  clientPorts: (values) => readShareConfiguration(values).shares.map(({ protocol }) => SHARE_PORTS[protocol]),
  usedPlaces: (values) =>
    readShareConfiguration(values).shares.map(({ path, name }) => ({
      place: path,
      what: `the share '${name}'`,
      isOpen: true,
    })),
};

function publishedTcpPorts(values: PropertyBag): number[] {
  return publishedPortsOf(values).flatMap(({ protocol, first }) => (protocol === "tcp" ? [first] : []));
}

const READERS = new Map(
  Object.entries<ResourceReaders>({
    [CONTAINER]: {
      // A container that may complete stays online without a listener.
      clientPorts: (values) => ((values["Completion"] ?? "never") === "never" ? publishedTcpPorts(values) : []),
      hasOwnCheck: (values) => publishedTcpPorts(values).length > 0,
      usesImageStore: () => true,
      continuesData: (wanted, present) => continuesData(volumesIn(wanted), volumesIn(present)),
    },
    [FILE_SERVER]: ofFileServers,
    "Generic Application": {
      usesImageStore: (privateProperties) => isFormerContainer({ type: "Generic Application", privateProperties }),
    },
    [ISCSI_TARGET_SERVER]: {
      usedPlaces(values, mountPoint) {
        const parent = mountPoint();
        if (parent === undefined) return [];
        return readIscsiSettings(values).disks.map(({ name }) => ({
          place: diskFile(iscsiDirectory(parent), name),
          what: `the virtual disk '${name}'`,
        }));
      },
    },
    [POSTGRESQL_SERVER]: {
      database: (values) => ({
        kind: "postgresql",
        directory: `${values["Directory"]}/data`,
        programs: programsOf(values),
      }),
    },
    [SCALE_OUT_FILE_SERVER]: ofFileServers,
    [VIRTUAL_MACHINE]: {
      usedPlaces: (values) => [
        ...diskSourcesOf(values).map(({ source, name }) => ({ place: source, what: `the disk ${name}` })),
        { place: String(values["StateDirectory"] ?? ""), what: "the directory" },
        { place: String(values["Kernel"] ?? ""), what: "the kernel" },
        { place: String(values["Initrd"] ?? ""), what: "the initrd" },
      ],
      withLiveValues,
    },
  }),
);

export function readersOf(type: string): ResourceReaders {
  return READERS.get(type) ?? {};
}
