import { invalid } from "../errors.ts";

/** The names of container images. A role stores a digest, because a tag can name another image tomorrow. */

export const IMAGE = "Image";

/** An image of a registry with the digest of its manifest, or the id of a local one, also as NAME=ID. */
const PINNED = /^(?:[a-z0-9][\w./:-]*[@=])?sha256:[0-9a-f]{64}$/;
const NAME = /^[a-z0-9][\w./:@=-]{0,400}$/i;
/** Such as s6 and systemd, which refuse to run under another init. */
const OWN_INIT = /(^|\/)(init|systemd|s6-svscan)$/;

/** An image as one node has it. */
export interface ContainerImage {
  /** The value of {@link IMAGE}. */
  readonly pinned: string;
  /** The directories that it declares for data. */
  readonly volumes: readonly string[];
  /** The ports that it declares, such as "80/tcp". */
  readonly ports: readonly string[];
  /** The program that it starts; "" = not known. */
  readonly program: string;
  /** The name of the signal that it asks for; "" = none. */
  readonly stopSignal: string;
  /** The program and arguments of its own health check; none = it has no check. */
  readonly healthCheck: readonly string[];
  readonly healthTimes?: HealthTimes;
}

/** As in Docker, 0 means that a value is not given. */
export interface HealthTimes {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly retries: number;
  readonly delayMs: number;
}

export function isPinned(image: string): boolean {
  return PINNED.test(image);
}

/**
 * The image reference that Podman is given. The name of a local image is only for people, because other nodes may have
 * the image without a name.
 */
export function podmanImageOf(pinned: string): string {
  return pinned.slice(pinned.indexOf("=") + 1);
}

/** The name that was given for a pinned image, without the digest. */
export function imageNameOf(pinned: string): string {
  return pinned.replace(/[@=]sha256:[0-9a-f]{64}$/, "");
}

/** Whether nodes can fetch it. Otherwise the administrator copies it to each. */
export function isInRegistry(pinned: string): boolean {
  return pinned.includes("@");
}

/** The name as Docker reads it: `redis:7` is `docker.io/library/redis:7`. Debian's Podman has no default registry. */
export function dockerImageName(image: string): string {
  const [first = "", ...rest] = image.split("/");
  const hasRegistry = rest.length > 0 && (first === "localhost" || /[.:]/.test(first));
  const [registry, ...path] = hasRegistry ? [first, ...rest] : ["docker.io", first, ...rest];
  const name = [registry, ...(registry === "docker.io" && path.length === 1 ? ["library"] : []), ...path].join("/");
  return /[:@]/.test(path.at(-1)!) ? name : `${name}:latest`;
}

/** Checks the name of an image, which becomes an argument of Podman. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkImageName(image: string): void {
  if (!NAME.test(image)) throw invalid("image", "write it as docker.io/library/nginx:1.27 or localhost/app:2");
}

/**
 * Whether it needs `podman run --init`. The first process of a container gets no signal that it has no handler for, so
 * each stop would wait for the kill.
 */
export function needsInit({ program }: ContainerImage): boolean {
  return !OWN_INIT.test(program);
}

/** The program and arguments of a health check in Docker's form, such as ["CMD-SHELL", "curl -f localhost"]. */
export function healthCheckArguments([kind, ...args]: readonly string[]): string[] {
  return kind === "CMD" ? args : kind === "CMD-SHELL" ? ["/bin/sh", "-c", args.join(" ")] : [];
}
