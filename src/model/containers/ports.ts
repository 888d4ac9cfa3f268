import { invalid } from "../errors.ts";

/** The items of a container's property `Ports`: "80", "8080:80", "53/udp" or "5000-5010/udp". */

export const PORTS = "Ports";
const PORT_MAX = 65_535;
const FORM = /^(?:(\d{1,5})(?:-(\d{1,5}))?:)?(\d{1,5})(?:-(\d{1,5}))?(?:\/(tcp|udp))?$/;

/** One port, or a range that has the same numbers inside and outside. */
export interface PublishedPort {
  readonly protocol: "tcp" | "udp";
  /** At the role's address. */
  readonly first: number;
  readonly last: number;
  /** The port of the container that `first` leads to. */
  readonly inside: number;
}

/** @returns null if the text has another form */
export function readPort(text: string): PublishedPort | null {
  const [, outside, outsideLast, from, to = from, protocol = "tcp"] = FORM.exec(text) ?? [];
  const inside = Number(from);
  const insideLast = Number(to);
  const [first, last] =
    outside === undefined ? [inside, insideLast] : [Number(outside), Number(outsideLast ?? outside)];
  const isRange = first !== last || inside !== insideLast;
  if (!(Math.min(first, inside) >= 1 && first <= last && Math.max(last, insideLast) <= PORT_MAX)) return null;
  if (isRange && (first !== inside || last !== insideLast)) return null;
  return { protocol: protocol as PublishedPort["protocol"], first, last, inside };
}

/** @throws MusterError naming the field */
export function readPorts(items: readonly string[], field = PORTS): PublishedPort[] {
  const ports = items.map((text) => {
    const port = readPort(text);
    if (port === null) throw invalid(field, `'${text}' must be like 80, 8080:80, 53/udp or 5000-5010/udp`);
    return port;
  });
  const twice = ports.find((port, at) => ports.slice(0, at).some((other) => overlap(port, other)));
  if (twice !== undefined) throw invalid(field, `port ${twice.first} is published twice`);
  return ports;
}

/** The inverse of {@link readPort}. */
export function writePort({ protocol, first, last, inside }: PublishedPort): string {
  const numbers = first < last ? `${first}-${last}` : first === inside ? `${first}` : `${first}:${inside}`;
  return protocol === "tcp" ? numbers : `${numbers}/${protocol}`;
}

export function overlap(one: PublishedPort, other: PublishedPort): boolean {
  return one.protocol === other.protocol && one.first <= other.last && other.first <= one.last;
}
