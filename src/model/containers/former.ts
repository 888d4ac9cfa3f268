import { invalid } from "../errors.ts";
import { builtInTable } from "../properties/definition.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { STOP_SIGNALS } from "../properties/program-place.ts";
import type { NewRole, RolePart } from "../roles/new-role.ts";
import { DATA_DIRECTORY, DATA_REFERENCE } from "../roles/references.ts";
import { volumePath } from "../storage/volumes.ts";
import { parseCommandLine, quoteCommandLine } from "../text/command-line.ts";
import { quoteWord } from "../text/quote.ts";
import { IMAGE, needsInit } from "./images.ts";
import type { ContainerImage } from "./images.ts";
import { declaredPaths, volumeDirectory } from "./volumes.ts";

/**
 * The containers of release 0.5.0: a Generic Application that runs Podman, on the node's network and as its root. They
 * keep running, and `role convert` replaces them. New ones are made only while a node may run that release.
 */

export const IMAGE_REFERENCE = "%IMAGE%";

/** Private properties of a Generic Application. */
export const formerContainerProperties = builtInTable([
  {
    name: IMAGE,
    type: "string",
    default: "",
    onChange: "restart",
    description:
      "Muster's own: the image of a container of release 0.5.0. CommandLine is then 'podman run', options, %IMAGE% " +
      "and arguments. Replace such a resource with: muster role convert",
  },
]);

export function isFormerContainer(resource: { readonly type: string; readonly privateProperties: PropertyBag }) {
  return resource.type === "Generic Application" && Boolean(resource.privateProperties[IMAGE]);
}

/** The words of CommandLine before and after the image. @throws MusterError if it has another form */
export function formerCommandOf(values: PropertyBag): { readonly options: string[]; readonly args: string[] } {
  const [program, verb, ...rest] = parseCommandLine(String(values["CommandLine"] ?? ""));
  const at = rest.indexOf(IMAGE_REFERENCE);
  if (program !== "podman" || verb !== "run" || at < 0)
    throw invalid("CommandLine", `with an ${IMAGE}, it is: podman run [OPTIONS] ${IMAGE_REFERENCE} [ARGUMENTS]`);
  return { options: rest.slice(0, at), args: rest.slice(at + 1) };
}

/**
 * The first disk holds the image's volumes, each in a directory of its own; an image without one gets /data. Further
 * disks and shared volumes have the same paths as on the node.
 *
 * @param args for the image's entry point
 */
export function formerContainerPart(
  image: ContainerImage,
  { disks = [], volumes: shared = [] }: Pick<NewRole, "disks" | "volumes">,
  args: readonly string[],
): RolePart {
  const { pinned, volumes, stopSignal } = image;
  const [first, ...others] = disks;
  const paths = volumes.length === 0 ? ["/data"] : declaredPaths(volumes);
  const same = [...others.map(({ mountPoint }) => mountPoint), ...shared.map(volumePath)];
  const mounts = [
    ...(first === undefined
      ? []
      : paths.map((path) => `"${DATA_REFERENCE}"${quoteWord(`/${volumeDirectory(path)}:${path}`)}`)),
    ...same.map((path) => quoteWord(`${path}:${path}`)),
  ];
  const line = [
    needsInit(image) ? "podman run --init" : "podman run",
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
