import type { LabHost } from "../../src/lab/lab.ts";
import { volumePath } from "../../src/model/storage/volumes.ts";
import type { VolumeView } from "../../src/model/storage/volumes.ts";
import type { LabCluster } from "../lab/support/cluster.ts";
import type { WithLabOptions } from "../lab/support/with-lab.ts";
import { ASK_MS, ask, until } from "../storage/rounds/commands.ts";

/** What the rounds and the benchmark need to know about one engine. */

export const VOLUME = "data";
export const PATH = volumePath(VOLUME);
export const HOSTS = ["n1", "n2", "n3"];

export interface VolumeRig {
  readonly lab: Omit<WithLabOptions, "hosts">;
  /** Forms the cluster, and adds the volume {@link VOLUME}. */
  setUp(cluster: LabCluster): Promise<void>;
  /** Comes before the service is started on a host that was off. */
  afterPowerOn?(host: LabHost): Promise<void>;
}

/** Waits until the volume is active on all hosts. @returns its coordinator */
export async function untilActive(through: LabHost): Promise<string> {
  let volume: VolumeView | undefined;
  const isActive = async (): Promise<boolean> => {
    volume = (await ask<VolumeView[]>(through, "/v1/volumes"))?.[0];
    return (
      volume?.coordinator != null && volume.nodes.filter(({ state }) => state === "Active").length === HOSTS.length
    );
  };
  await until("the volume is active on all nodes", isActive, { everyMs: ASK_MS }).catch((error: Error) => {
    throw new Error(`${error.message}: ${JSON.stringify(volume)}`);
  });
  return volume!.coordinator!;
}
