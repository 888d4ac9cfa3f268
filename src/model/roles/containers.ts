import { invalid } from "../errors.ts";
import { hashText, printHash } from "../hash.ts";
import { builtInTable } from "../properties/definition.ts";
import { STOP_SIGNALS } from "../properties/program-place.ts";
import { volumePath } from "../storage/volumes.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import { quoteWord } from "../text/quote.ts";
import type { NewRole, RolePart } from "./new-role.ts";
import { DATA_DIRECTORY, DATA_REFERENCE } from "./references.ts";

/** `role create --image`: a Generic Application that runs Podman (docs/how-to/containers.md). */

export const IMAGE = "Image";
export const IMAGE_REFERENCE = "%IMAGE%";

/** An image of a registry with the digest of its manifest, or the id of a local one, also as NAME=ID. */
const PINNED = /^(?:[a-z0-9][\w./:-]*[@=])?sha256:[0-9a-f]{64}$/;
const NAME = /^[a-z0-9][\w./:@-]{0,400}$/i;

/** Private properties of a Generic Application. */
export const containerProperties = builtInTable([
  {
    name: IMAGE,
    type: "string",
    default: "",
    onChange: "restart",
    description:
      "Muster's own: the container image, with its digest. CommandLine is then 'podman run', options, %IMAGE% and " +
      "arguments. Change it with: muster role set-image",
  },
]);

/** An image as one node has it. */
export interface ContainerImage {
  /** The value of {@link IMAGE}. */
  readonly pinned: string;
  /** The directories that it declares for data. */
  readonly volumes: readonly string[];
  /** The program that it starts; "" = not known. */
  readonly program: string;
  /** The name of the signal that it asks for; "" = none. */
  readonly stopSignal: string;
}

/** Such as s6 and systemd, which refuse to run under another init. */
const OWN_INIT = /(^|\/)(init|systemd|s6-svscan)$/;

export function isPinned(image: string): boolean {
  return PINNED.test(image);
}

/** What Podman is given. The name of a local image is only for people: other nodes may have it under none. */
export function podmanImageOf(pinned: string): string {
  return pinned.slice(pinned.indexOf("=") + 1);
}

/** Whether nodes can fetch it. Otherwise the administrator copies it to each. */
export function isInRegistry(pinned: string): boolean {
  return pinned.includes("@");
}

/** Checks the name of an image, which becomes an argument of Podman. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkImageName(image: string): void {
  if (!NAME.test(image)) throw invalid("image", "write it as docker.io/library/nginx:1.27 or localhost/app:2");
}

/** The name of a volume's directory in DataDirectory. It has no text of the image, and is inside no other volume. */
export function volumeDirectory(pathInContainer: string): string {
  return `volume-${printHash(hashText(pathInContainer))}`;
}

/** The path becomes part of an option of Podman, in a line whose %NAME% are replaced. */
function plainVolume(path: string): string {
  const names = path.split("/").filter((name) => name !== "" && name !== ".");
  if (names.length === 0 || names.includes("..") || /[:%\p{Cc}]/u.test(path))
    throw invalid("image", `it declares the volume ${JSON.stringify(path)}, which is not a plain path`);
  return `/${names.join("/")}`;
}

/**
 * The first disk holds the image's volumes, each in a directory of its own; an image without one gets /data. Further
 * disks and shared volumes have the same paths as on the node.
 *
 * @param args for the image's entry point
 */
export function containerPart(
  { pinned, volumes, program, stopSignal }: ContainerImage,
  { disks = [], volumes: shared = [] }: Pick<NewRole, "disks" | "volumes">,
  args: readonly string[],
): RolePart {
  const [first, ...others] = disks;
  const paths = volumes.length === 0 ? ["/data"] : [...new Set(volumes.map(plainVolume))];
  const same = [...others.map(({ mountPoint }) => mountPoint), ...shared.map(volumePath)];
  const mounts = [
    ...(first === undefined
      ? []
      : paths.map((path) => `"${DATA_REFERENCE}"${quoteWord(`/${volumeDirectory(path)}:${path}`)}`)),
    ...same.map((path) => quoteWord(`${path}:${path}`)),
  ];
  // The first process of a container gets no signal that it has no handler for, so each stop would wait for the kill.
  const line = [
    OWN_INIT.test(program) ? "podman run" : "podman run --init",
    ...mounts.map((mount) => `--volume ${mount}`),
    IMAGE_REFERENCE,
    quoteCommandLine(args),
  ];
  return {
    word: "container",
    type: "Generic Application",
    privateProperties: { [IMAGE]: pinned },
    settings: {
      CommandLine: line.join(" ").trim(),
      CurrentDirectory: "/",
      // As long as Podman and Docker wait.
      StopTimeout: 10_000,
      ...(STOP_SIGNALS.includes(stopSignal) && { StopSignal: stopSignal }),
      ...(first && { [DATA_DIRECTORY]: `${first.mountPoint}/container` }),
    },
  };
}
