import { formerCommandOf } from "../containers/former.ts";
import { IMAGE } from "../containers/images.ts";
import type { ContainerImage } from "../containers/images.ts";
import { OPTIONS, whyNoOption } from "../containers/options.ts";
import { overlap, PORTS, readPort, readPorts, writePort } from "../containers/ports.ts";
import { isOnNode, plainPathOf, volumeDirectory, VOLUMES, writeVolume } from "../containers/volumes.ts";
import type { Volume } from "../containers/volumes.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { programLimitProperties } from "../properties/program-limits.ts";
import { ADDRESS_REFERENCE, DATA_DIRECTORY, DATA_REFERENCE, PORT, PORT_REFERENCE } from "../properties/references.ts";
import { isOnVolume } from "../storage/volumes.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import { firstFree } from "./derived-names.ts";

/** The Container that takes the place of one of release 0.5.0. Its data stay where they are. Pure. */

const SAME = ["Environment", PORT, DATA_DIRECTORY, "HealthCheckDelay", "ServedByAddressOnly"];
/** The properties that a conversion drops, because they run on the node, or signal Podman's client. */
const LEFT_OUT = ["HealthCheckCommand", "StopCommand", "ConfigTestCommand", "ReloadSignal"];
const ADDRESS = /^(%ADDRESS%|[\d.]+\.\d+):/;
/** A port at such an address is meant to be private. */
const LOOPBACK = /^(127\.|\[::1\])/;
const LONG_FORMS: Readonly<Record<string, string>> = {
  v: "volume",
  e: "env",
  u: "user",
  p: "publish",
  w: "workdir",
  h: "hostname",
  t: "tty",
  net: "network",
};

export interface Conversion {
  readonly values: PropertyBag;
  /** The properties that the new type lacks. */
  readonly leftOut: readonly string[];
  /** A clause for each option of CommandLine that no Container can have. The values lack those options. */
  readonly problems: readonly string[];
  readonly hadNodeNetwork: boolean;
}

/** The name for the Container Network that a converted role gets. */
export function networkNameOf(role: string, isTaken: (name: string) => boolean): string {
  return firstFree(`${role} network`, isTaken);
}

/** The values of a container that stays on the node's network. @param name of its resource, if the role has several */
export function onNodeNetwork(name?: string): PropertyBag {
  const named = name !== undefined && { ContainerName: name.replaceAll(/[^\w.-]/g, "-").replace(/^\W/, "c") };
  return { ...named, NodeNetwork: 1, NodeUsers: 1 };
}

/** Each option with its value. All args before the image are options, so a word without a dash is a value. */
function pairsOf(args: readonly string[], problems: string[]): (readonly [name: string, value: string | undefined])[] {
  return args.flatMap((word, at) => {
    const short = /^-([^-=][^=]*)/.exec(word)?.[1];
    if (short !== undefined && (short.length > 1 || !(short in LONG_FORMS))) {
      problems.push(`write -${short} in its long form first, as 'podman run --help' has it`);
      return [];
    }
    const [, name, value] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const next = args[at + 1]?.startsWith("-") === false ? args[at + 1] : undefined;
    return name === undefined ? [] : [[LONG_FORMS[name] ?? name, value ?? next] as const];
  });
}

/** @returns a clause if it cannot be converted */
function volumeOf(text: string, dataDirectory: string): Volume | string {
  const [given = "", path = "", modes = ""] = text.split(":");
  const source = plainPathOf(given);
  const target = plainPathOf(path);
  if (!given.startsWith("/") || source === null || target === null)
    return `the volume '${text}' is one of Podman's, on one node. Copy its data below ${DATA_REFERENCE} first`;
  if (modes.split(",").includes("O")) return `Muster cannot convert the overlay '${text}'`;
  const common = { target, kind: "empty", isReadOnly: modes.split(",").includes("ro") } as const;
  if (dataDirectory === "" || !`${source}/`.startsWith(`${dataDirectory}/`))
    return { ...common, source, kind: "volume" };
  const below = source.slice(dataDirectory.length + 1) || ".";
  // A disk of release 0.5.0 has the volume under the container's path, also if a later role has created that name.
  return { ...common, source: below, ...(below === volumeDirectory(target) && { formerly: target.slice(1) }) };
}

/** Sorts the options of `podman run` by the properties that take their place. */
function readOptions(options: readonly string[], dataDirectory: string) {
  const lists = { options: [] as string[], variables: [] as string[], hosts: [] as string[], ports: [] as string[] };
  const volumes: Volume[] = [];
  const problems: string[] = [];
  const texts: Record<string, string> = {};
  let hadNodeNetwork = true;
  for (const [name, value = ""] of pairsOf(options, problems)) {
    const option = value === "" ? `--${name}` : `--${name}=${value}`;
    if (name !== "publish" && value.includes(ADDRESS_REFERENCE))
      problems.push(`${ADDRESS_REFERENCE} in --${name} cannot be converted. Write the address there`);
    else if (name === "volume") {
      const volume = volumeOf(value, dataDirectory);
      if (typeof volume === "string") problems.push(volume);
      else volumes.push(volume);
    } else if (name === "env") lists.variables.push(...(value.includes("=") ? [value] : []));
    else if (name === "add-host") lists.hosts.push(value.replace(":", "="));
    else if (name === "publish") lists.ports.push(...(LOOPBACK.test(value) ? [] : [value.replace(ADDRESS, "")]));
    else if (name === "user") texts["User"] = value;
    else if (name === "hostname") texts["Hostname"] = value;
    else if (name === "entrypoint")
      texts["Entrypoint"] = quoteCommandLine(value.startsWith("[") ? JSON.parse(value) : [value]);
    else if (name === "network" && /^(host|bridge)$/.test(value)) hadNodeNetwork = value === "host";
    else if (whyNoOption(option) === null) lists.options.push(option);
    else problems.push(`Muster cannot convert --${name}. Remove it first`);
  }
  return { lists: { ...lists, volumes }, texts, problems, hadNodeNetwork };
}

/**
 * @param former the private properties of the Generic Application, with its CommandLine decrypted
 * @param publish further ports
 * @throws MusterError if CommandLine does not run Podman, or a port is not valid
 */
export function convertContainer(
  former: PropertyBag,
  image: Pick<ContainerImage, "ports">,
  publish: readonly string[],
): Conversion {
  const { options, args } = formerCommandOf(former);
  const dataDirectory = String(former[DATA_DIRECTORY] ?? "");
  const pick = (names: readonly string[]): PropertyBag =>
    Object.fromEntries(names.flatMap((name) => (name in former ? [[name, former[name]!]] : [])));
  const formerPort = Number(former[PORT] ?? 0);
  const resolve = (word: string): string =>
    word.replaceAll(PORT_REFERENCE, String(formerPort)).replaceAll(DATA_REFERENCE, () => dataDirectory);
  const { lists, texts, problems, hadNodeNetwork } = readOptions(options.map(resolve), dataDirectory);
  const named = readPorts([...publish, ...lists.ports], "--publish");
  const port = readPort(String(formerPort));
  const isPortTaken = named.some((one) => port !== null && overlap(one, port) && writePort(one) !== writePort(port));
  // On the node's network, all its ports were open. Those that the image declares are most likely in use.
  const declared = (hadNodeNetwork ? image.ports : [])
    .flatMap((text) => readPort(text) ?? [])
    .filter((one) => ![...named, port].some((other) => other && overlap(one, other)));
  const url = String(former["HealthCheckUrl"] ?? "");
  const needsUsers =
    lists.volumes.some((one) => isOnNode(one) && isOnVolume(one.source)) ||
    lists.options.some((one) => /^--(privileged|device|pid|ipc|uts)(=|$)/.test(one));
  const values: PropertyBag = {
    ...pick([IMAGE, ...SAME, ...programLimitProperties.map(({ name }) => name), "StopTimeout"]),
    ...texts,
    // A Container resolves %PORT% too, for as long as it has that port.
    Command: quoteCommandLine(
      args.map((word) => (isPortTaken || word.includes(DATA_REFERENCE) ? resolve(word) : word)),
    ),
    Environment: [
      ...(isPortTaken ? [`PORT=${formerPort}`] : []),
      ...((former["Environment"] ?? []) as readonly string[]),
      ...lists.variables,
    ],
    ExtraHosts: lists.hosts,
    [PORT]: isPortTaken ? 0 : formerPort,
    [PORTS]: [...named, ...declared].map(writePort),
    [VOLUMES]: lists.volumes.map(writeVolume),
    [OPTIONS]: [...lists.options, ...("StopSignal" in former ? [`--stop-signal=${former["StopSignal"]}`] : [])],
    ...(url !== `tcp://${ADDRESS_REFERENCE}:${PORT_REFERENCE}` && pick(["HealthCheckUrl"])),
    ...(needsUsers && { NodeUsers: 1 }),
  };
  return { values, leftOut: LEFT_OUT.filter((name) => name in former), problems, hadNodeNetwork };
}
