import { runningInstancesOf } from "../../../core/index.ts";
import { podmanNameOf } from "../../../drivers/containers/run-arguments.ts";
import { isFormerContainer } from "../../../model/containers/former.ts";
import { containerList } from "../../../model/containers/settings.ts";
import { takesWrittenData, volumesIn } from "../../../model/containers/volumes.ts";
import { notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import { keepCommand } from "../../../model/roles/new-containers.ts";
import { printable } from "../../../model/text/untrusted.ts";
import type { Work } from "../work.ts";
import { nameOfContainer } from "./role.ts";

/**
 * The data outside its volumes that the replacement of a container may lose or hide. Its node is asked, because
 * `status` may be a minute behind.
 */

const PATH_SHOWN_MAX = 400;

interface Loss {
  /** Whole sentences. */
  readonly text: string;
  /** How to prevent it. */
  readonly advice: string;
}

/** @param container with the values that it will have when it stops */
async function lossesOf(work: Work, role: string, container: ResourceRecord): Promise<Loss[]> {
  const { name: resource, privateProperties: values } = container;
  const losses: Loss[] = [];
  for (const { node, running } of runningInstancesOf(work.state, resource)) {
    const name = podmanNameOf(work.facade.configuration.clusterId, running.id);
    const kept = [...volumesIn(running.privateProperties), ...volumesIn(values).filter(takesWrittenData)];
    const ignored = [...kept.map(({ target }) => target), ...containerList(values, "DisposablePaths")];
    const { result: path, problem } = await work.on(node, "container.findUnkept", { name, ignored });
    if (problem !== undefined)
      losses.push({
        text: `'${resource}' may have data outside its volumes. On ${node}, the search has failed: ${problem}.`,
        advice: "When that is fixed, repeat the command.",
      });
    else if (path !== "") {
      const keep = isFormerContainer(container) ? undefined : keepCommand(role, nameOfContainer(container), path);
      const shown = printable(path, PATH_SHOWN_MAX);
      losses.push({
        text: `'${resource}' has written data to ${shown}, outside its volumes. This change may lose or hide them.`,
        advice: keep ? `To keep them, first run: ${keep}` : `To save them, run 'podman cp' for ${name} on ${node}.`,
      });
    }
  }
  return losses;
}

/** For containers that are about to stop. @throws MusterError if they would lose data, unless that is accepted */
export async function refuseLosses(
  work: Work,
  role: string,
  containers: readonly ResourceRecord[],
  acceptLoss: boolean,
): Promise<void> {
  const losses = (await Promise.all(containers.map((one) => lossesOf(work, role, one)))).flat();
  if (losses.length > 0 && !acceptLoss)
    throw notNow(
      losses.map(({ text }) => text).join("\n"),
      [...new Set(losses.map(({ advice }) => advice)), "If they may be lost, add --accept-loss."].join("\n"),
    );
  for (const { text } of losses) work.warn(`Warning: ${text}`);
}
