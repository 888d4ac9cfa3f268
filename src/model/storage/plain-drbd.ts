import type { DiskContent, DiskSpec } from "./disks.ts";
import type { DrbdStatus } from "./drbd.ts";

/** A DRBD resource that drbdadm runs from a configuration file (docs/proofs/take-over.md, "A DRBD resource"). */

export const DRBD_DIRECTORY = "/etc/drbd.d";
/** It becomes a file name. Muster's own resources and the events of devices have the two prefixes. */
export const DRBD_RESOURCE_NAME = /^(?!muster-|minor-)\w[\w.+-]{0,47}$/;
/** The key in DiskSettings of the resource that a disk was adopted from. */
export const ADOPTED_FROM = "drbd";

export interface PlainVolume {
  readonly number: number;
  readonly minor: number;
  readonly disk: string;
  /** "internal", or a device. */
  readonly metadata: string;
}

/** An `on` section. */
export interface PlainHost {
  readonly names: readonly string[];
  readonly address: string;
  readonly port: number;
  readonly volumes: readonly PlainVolume[];
  readonly hasProxy: boolean;
}

export interface PlainResource {
  readonly name: string;
  readonly file: string;
  readonly hosts: readonly PlainHost[];
  /** With those of the section `common`. */
  readonly protocol: string;
  readonly allowsTwoPrimaries: boolean;
}

/** What drbdadm knows on one machine. */
export interface PlainConfiguration {
  /** As `uname -n`, by which drbdadm finds its `on` section. */
  readonly hostName: string;
  /** Also the one that was asked for, if its file is set aside. */
  readonly resources: readonly PlainResource[];
}

/** One machine's copy of a resource. */
export interface PlainCopy {
  readonly deviceId: string;
  /** What is inside of the DRBD device. */
  readonly content: DiskContent;
  /** null = the resource is down. */
  readonly status: DrbdStatus | null;
}

export interface ReleaseOrder {
  readonly disk: DiskSpec;
  readonly deviceId: string;
  readonly resource: string;
  /** The text of a new configuration file; null = the machine's own one fits. */
  readonly configuration: string | null;
  /** DRBD is to refuse a promotion of this copy until it has met the other. */
  readonly isOutdated: boolean;
}

/** The jobs about such resources that one node does for another (src/service/peers/jobs.ts). */
export interface PlainDrbdOrders {
  configuration(resource: string): PlainConfiguration;
  inspect(resource: string): PlainCopy;
  /** Attaches and connects it, as far as it is not. */
  up(resource: string): null;
  down(resource: string): null;
  /** A path of the device that survives a reboot, and whether `path` names the same device. */
  devices(order: { readonly deviceId: string; readonly path: string | null }): { path: string; isSame: boolean };
  release(order: ReleaseOrder): null;
}

/** Where the file of an adopted resource is kept. drbd.conf includes only `*.res`, so no boot starts it. */
export function setAsideFile(resource: string): string {
  return `${DRBD_DIRECTORY}/${resource}.adopted`;
}

/** The section of this machine; undefined = it has no such resource. */
export function ownHostOf({ hostName, resources }: PlainConfiguration, resource: string): PlainHost | undefined {
  return resources.find(({ name }) => name === resource)?.hosts.find(({ names }) => names.includes(hostName));
}

/** Why the resource cannot become a cluster disk, as a clause; null = its configuration allows that. */
export function whyNotAdoptable(configuration: PlainConfiguration, name: string): string | null {
  const resource = configuration.resources.find((one) => one.name === name);
  if (resource === undefined || ownHostOf(configuration, name) === undefined)
    return `DRBD has no resource ${name} with a section 'on ${configuration.hostName}'`;
  const { file, hosts } = resource;
  const volumes = hosts.flatMap((host) => host.volumes);
  if (hosts.length !== 2 || hosts.some(({ hasProxy }) => hasProxy))
    return `${name} does not connect exactly two machines directly`;
  if (hosts.some((host) => host.volumes.length !== 1 || host.volumes[0]!.number !== 0))
    return `${name} has other volumes than volume 0, and a cluster disk is one device`;
  if (volumes.some(({ metadata }) => metadata !== "internal"))
    return `${name} has its metadata on another device, and a cluster disk needs 'meta-disk internal'`;
  if (resource.allowsTwoPrimaries)
    return `${name} has 'allow-two-primaries', so both machines could write. Remove that option on both`;
  const isOwnFile = file === setAsideFile(name) || /^\/etc\/drbd\.d\/[^/]+\.res$/.test(file);
  if (!isOwnFile || configuration.resources.some((one) => one !== resource && one.file === file))
    return `${name} needs a file of its own, which Muster can set aside. Move it to ${DRBD_DIRECTORY}/${name}.res`;
  return null;
}

export interface NewPlainHost extends Pick<PlainHost, "address"> {
  readonly name: string;
  readonly disk: string;
}

/** Below the ports of cluster disks. */
const PLAIN_PORTS = { first: 7700, count: 100 };

/** The file for a disk that has none. @param others the resources of both machines, whose numbers it avoids */
export function plainConfigurationText(
  name: string,
  hosts: readonly NewPlainHost[],
  secret: string,
  others: readonly PlainResource[],
): string {
  const taken = others.flatMap((one) => one.hosts);
  const isFree = (number: number): boolean =>
    taken.every(
      ({ port, volumes }) => port !== PLAIN_PORTS.first + number && volumes.every(({ minor }) => minor !== number),
    );
  const minor = Array.from({ length: PLAIN_PORTS.count }, (_, at) => at).find(isFree);
  if (minor === undefined) throw new Error("DRBD has no free port for it");
  const sections = hosts.map((host) => {
    const address = host.address.includes(":") ? `ipv6 [${host.address}]` : host.address;
    return `  on ${quoted(host.name)} { disk ${quoted(host.disk)}; address ${address}:${PLAIN_PORTS.first + minor}; }`;
  });
  const net = `  net { protocol C; cram-hmac-alg sha256; shared-secret ${quoted(secret)}; }`;
  const head = [`resource ${name} {`, `  device /dev/drbd${minor};`, "  meta-disk internal;", net];
  return `${[...head, ...sections, "}"].join("\n")}\n`;
}

/** udev writes a space in the name of a link as \x20. */
function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, String.raw`\$&`)}"`;
}
