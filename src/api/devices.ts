import { describeNodes } from "../core/index.ts";
import { invalid } from "../model/errors.ts";
import type { DisksOfNode } from "../model/storage/disks.ts";
import { rbdImageOf } from "../model/storage/rbd.ts";
import type { ImageAnswer, ImageName, ImageOrder } from "../model/storage/rbd.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { runJob } from "../service/peers/run-job.ts";

/** Block devices and Ceph images that are not cluster disks yet, as the nodes see them. */

type ImageOnNode = ImageAnswer & { readonly node: string };

function onAllNodes<Answer>(facade: ServiceFacade, ask: (node: string) => Promise<Answer>): Promise<Answer[]> {
  return Promise.all(describeNodes(facade.state()).map(({ name }) => ask(name)));
}

async function imageOn(facade: ServiceFacade, node: string, order: ImageOrder): Promise<ImageOnNode> {
  const { result, problem = null } = await runJob(facade.rpc, node, "disk.image", order);
  return { node, problem, disk: null, warnings: [], ...result };
}

/** Has every node read its block devices. */
export function scanDevices(facade: ServiceFacade): Promise<DisksOfNode[]> {
  return onAllNodes(facade, async (node) => ({ node, disks: await facade.rpc.ask(node, "disks") }));
}

/** Whether each node can use the image, and what is on it. @throws MusterError for an invalid name */
export function inspectImage(facade: ServiceFacade, image: ImageName): Promise<ImageOnNode[]> {
  const order = { ...checked(image), action: "inspect" } as const;
  return onAllNodes(facade, (node) => imageOn(facade, node, order));
}

/** Creates the image on the first node that can. @returns that node @throws MusterError with a node's problem */
export async function createImage(
  facade: ServiceFacade,
  image: ImageName,
  sizeBytes: number,
  dryRun: boolean,
): Promise<string> {
  const order = { ...checked(image), action: "create", sizeBytes } as const;
  const trials = await onAllNodes(facade, (node) => imageOn(facade, node, { ...order, dryRun: true }));
  const able = trials.find(({ problem }) => problem === null);
  const { node, problem } =
    able === undefined || dryRun ? (able ?? trials[0]!) : await imageOn(facade, able.node, { ...order, dryRun });
  if (problem !== null) throw invalid("id", `on ${node}, ${problem}`);
  return node;
}

function checked({ id, settings }: ImageName): ImageName {
  try {
    rbdImageOf({ id, settings });
    return { id, settings };
  } catch (error) {
    throw invalid("id", (error as Error).message);
  }
}
