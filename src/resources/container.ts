import { readFile } from "node:fs/promises";
import { invalid } from "../model/errors.ts";
import { IMAGE, IMAGE_REFERENCE, isInRegistry, isPinned, podmanImageOf } from "../model/roles/containers.ts";
import { DATA_DIRECTORY } from "../model/roles/references.ts";
import { parseCommandLine } from "../model/text/command-line.ts";
import type { Examining, PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { monotonicMs } from "../platform/clock.ts";
import { fetchImage, hasImage, PODMAN } from "../platform/podman.ts";
import { runTool } from "../platform/run.ts";
import { environmentOf, text } from "./application-place.ts";
import { prepareVolume } from "./container-volumes.ts";

/** What a Generic Application does in addition when it has an Image (docs/safety.md, "Containers"). */

/** With these, the container would leave the control group or lose the mark of its role, or outlive its client. */
const OWN_OPTIONS = "detach|cgroups|cgroup-parent|pod|pod-id-file|restart|name|pull|rm|remote";
const ESCAPES = new RegExp(`^(-[a-z]*d[a-z]*|--(${OWN_OPTIONS})(=.*)?|(--ulimit=)?(locks=.*|host))$`);
const REMOVE_LIMIT_MS = 10_000;
const FETCH_PAUSE_MS = 60_000;

export function isContainer(values: PrivateValues): boolean {
  return text(values, IMAGE) !== "";
}

function partsOf(values: PrivateValues): { readonly options: string[]; readonly args: string[] } {
  const [program, verb, ...rest] = parseCommandLine(text(values, "CommandLine"));
  const at = rest.indexOf(IMAGE_REFERENCE);
  if (program !== PODMAN || verb !== "run" || at < 0)
    throw invalid("CommandLine", `with an ${IMAGE}, it is: podman run [OPTIONS] ${IMAGE_REFERENCE} [ARGUMENTS]`);
  return { options: rest.slice(0, at), args: rest.slice(at + 1) };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function validateContainer(values: PrivateValues): void {
  if (!isContainer(values)) return;
  if (!isPinned(text(values, IMAGE)))
    throw invalid(IMAGE, "all nodes must run the same digest. To set one: muster role set-image ROLE IMAGE");
  if (text(values, "User") !== "") throw invalid("User", "give the container's user in CommandLine, with --user");
  const { options } = partsOf(values);
  const escape = options.find(
    (word, at) => ESCAPES.test(word) && (word.startsWith("-") || options[at - 1] === "--ulimit"),
  );
  if (escape !== undefined)
    throw invalid("CommandLine", `leave out ${escape}: the cluster starts and stops the container`);
}

/** By image: the download of this process, or its failure. */
const downloads = new Map<string, { problem: string | null; retryAtMs: number }>();

/** Why this node cannot run the image yet, as a clause; null = it can. A missing image is fetched in the background. */
export async function whyNoImage(
  values: PrivateValues,
  { isReadinessCheck, probe }: Examining,
): Promise<string | null> {
  const image = podmanImageOf(text(values, IMAGE));
  // A new role is not refused for an image that its nodes are about to fetch.
  if (image === "" || !isReadinessCheck || (await probe.once(`image ${image}`, () => hasImage(image)))) return null;
  if (!isInRegistry(image))
    return `${IMAGE}: this node lacks it. Copy it from a node that has it: podman save ${image} | ssh NODE podman load`;
  let download = downloads.get(image);
  if (download === undefined || monotonicMs() >= download.retryAtMs) {
    const started = (download = { problem: download?.problem ?? null, retryAtMs: Infinity });
    downloads.set(image, started);
    void fetchImage(image).then((problem) => {
      if (problem === null) downloads.delete(image);
      else {
        started.problem = problem;
        started.retryAtMs = monotonicMs() + FETCH_PAUSE_MS;
      }
    });
  }
  if (download.problem === null) return `${IMAGE}: this node is still fetching it`;
  return `${IMAGE}: it cannot be fetched: ${download.problem}`;
}

function nameOf({ clusterId, resource }: ResourceContext): string {
  return `muster-${clusterId}-${resource.id}`.replace(/[^\w.-]/g, "_");
}

/** Prepares the container's directories. @returns the command that runs it */
export async function containerCommand(context: ResourceContext): Promise<string[]> {
  const { values } = context;
  const { options, args } = partsOf(values);
  const hasNetwork = options.some((word) => /^--net(work)?(=|$)/.test(word));
  return [
    PODMAN,
    "run",
    "--rm",
    "--replace",
    `--name=${nameOf(context)}`,
    "--pull=never",
    // Otherwise Podman moves the container into a control group of its own, which the role does not freeze.
    "--cgroups=disabled",
    // The role has the output already.
    "--log-driver=none",
    ...(hasNetwork ? [] : ["--network=host"]),
    ...(await limitOptions(values)),
    // By name only, so that secrets are not in the list of processes.
    ...Object.keys(environmentOf(values)).map((name) => `--env=${name}`),
    ...(await Promise.all(options.map((word) => prepareVolume(word, text(values, DATA_DIRECTORY))))),
    podmanImageOf(text(values, IMAGE)),
    ...args,
  ];
}

/** Podman raises two limits above those of its caller, and fails where that is not permitted. */
async function limitOptions(values: PrivateValues): Promise<string[]> {
  const limits = await readFile("/proc/self/limits", "utf8");
  const hard = (name: string): string => new RegExp(`^Max ${name} +\\S+ +(\\d+)`, "m").exec(limits)?.[1] ?? "-1";
  const files = Number(values["LimitNOFILE"]) || hard("open files");
  return [`--ulimit=nofile=${files}:${files}`, `--ulimit=nproc=${hard("processes")}:${hard("processes")}`];
}

/**
 * After a kill, Podman still has a record of the container, and its root file system is still mounted. Neither uses the
 * role's disks, so no other node waits for this, and the next start replaces what a killed monitor has left.
 */
export async function removeContainer(context: ResourceContext): Promise<void> {
  const args = ["rm", "--force", "--ignore", "--time=0", "--volumes", nameOf(context)];
  const { code, errors } = await runTool(PODMAN, args, REMOVE_LIMIT_MS).catch(() => ({ code: 0, errors: "" }));
  if (code !== 0) context.log(`its container was not removed: ${errors}`);
}
