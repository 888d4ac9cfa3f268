import { PODMAN } from "../../drivers/containers/images.ts";
import { podmanNameOf } from "../../drivers/containers/run-arguments.ts";
import { formerCommandOf } from "../../model/containers/former.ts";
import { IMAGE, isPinned, podmanImageOf } from "../../model/containers/images.ts";
import { invalid } from "../../model/errors.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import type { PrivateValues, ResourceContext } from "../../monitor/resource-type.ts";
import { runTool } from "../../platform/run.ts";
import { environmentOf, text } from "../application-place.ts";
import { prepareVolume } from "./former-volumes.ts";
import { processLimits } from "./process-limits.ts";

/** The additional behaviour of a Generic Application that has an Image, as in release 0.5.0. */

/** With these, the container would leave the control group or lose the mark of its role, or outlive its client. */
const OWN_OPTIONS = "detach|cgroups|cgroup-parent|pod|pod-id-file|restart|name|pull|rm|remote";
const ESCAPES = new RegExp(`^(-[a-z]*d[a-z]*|--(${OWN_OPTIONS})(=.*)?|(--ulimit=)?(locks=.*|host))$`);
const REMOVE_LIMIT_MS = 10_000;

export function isContainer(values: PrivateValues): boolean {
  return text(values, IMAGE) !== "";
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function validateContainer(values: PrivateValues): void {
  if (!isContainer(values)) return;
  if (!isPinned(text(values, IMAGE)))
    throw invalid(IMAGE, "all nodes must run the same digest. To set one: muster role set-image ROLE IMAGE");
  if (text(values, "User") !== "") throw invalid("User", "give the container's user in CommandLine, with --user");
  const { options } = formerCommandOf(values);
  const escape = options.find(
    (word, at) => ESCAPES.test(word) && (word.startsWith("-") || options[at - 1] === "--ulimit"),
  );
  if (escape !== undefined)
    throw invalid("CommandLine", `leave out ${escape}: the cluster starts and stops the container`);
}

/** Prepares the container's directories. @returns the command that runs it */
export async function containerCommand(context: ResourceContext): Promise<string[]> {
  const { values } = context;
  const { options, args } = formerCommandOf(values);
  const hasNetwork = options.some((word) => /^--net(work)?(=|$)/.test(word));
  return [
    PODMAN,
    "run",
    "--rm",
    "--replace",
    `--name=${podmanNameOf(context.clusterId, context.resource.id)}`,
    "--pull=never",
    // Otherwise Podman moves the container into a control group of its own, which the role does not freeze.
    "--cgroups=disabled",
    // The role has the output already.
    "--log-driver=none",
    ...(hasNetwork ? [] : ["--network=host"]),
    ...Object.entries(processLimits(values)).map(([name, limit]) => `--ulimit=${name}=${limit}:${limit}`),
    // By name only, so that secrets are not in the list of processes.
    ...Object.keys(environmentOf(values)).map((name) => `--env=${name}`),
    ...(await Promise.all(options.map((word) => prepareVolume(word, text(values, DATA_DIRECTORY))))),
    podmanImageOf(text(values, IMAGE)),
    ...args,
  ];
}

/**
 * After a kill, Podman still has a record of the container, and its root file system is still mounted. Neither uses the
 * role's disks, so no other node waits for this, and the next start replaces what a killed monitor has left.
 */
export async function removeContainer(context: ResourceContext): Promise<void> {
  const args = [
    "rm",
    "--force",
    "--ignore",
    "--time=0",
    "--volumes",
    podmanNameOf(context.clusterId, context.resource.id),
  ];
  const { code, errors } = await runTool(PODMAN, args, REMOVE_LIMIT_MS).catch(() => ({ code: 0, errors: "" }));
  if (code !== 0) context.log(`its container was not removed: ${errors}`);
}
