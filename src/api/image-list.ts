import { describeVolumes } from "../core/index.ts";
import { MusterError } from "../model/errors.ts";
import type { VolumeNodeView } from "../model/storage/volumes.ts";
import type { ImageView } from "../model/vms/images.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { runJob } from "../service/peers/run-job.ts";

/** The names of the volumes that this node can use now. */
export function activeVolumes(facade: ServiceFacade): string[] {
  const isActive = ({ node, state }: VolumeNodeView): boolean => node === facade.nodeName && state === "Active";
  return describeVolumes(facade.state()).flatMap(({ name, nodes }) => (nodes.some(isActive) ? [name] : []));
}

/** The library of images, as far as it is on those volumes. @throws MusterError */
export async function listImages(facade: ServiceFacade): Promise<readonly ImageView[]> {
  const volumes = activeVolumes(facade);
  if (volumes.length === 0) return [];
  const reply = await runJob(facade.rpc, facade.nodeName, "vm.listImages", { volumes });
  if (reply.problem === undefined) return reply.result;
  const problem = `The images cannot be listed: ${reply.problem}`;
  throw new MusterError("MUSTER_MACHINE_REFUSED", { problem, next: "Next: muster volume list" });
}
