import type { FileServerView, ShareView } from "../../src/model/file-servers/settings.ts";
import type { LabCluster } from "../lab/support/cluster.ts";

/** The shares of the file server `files`, as the API shows them. */

/** @returns the reason for that state */
export async function untilShare(cluster: LabCluster, name: string, state: ShareView["state"]): Promise<string> {
  let share: ShareView | undefined;
  const isSo = async (): Promise<boolean> => {
    const servers = await cluster.api("n1").get<FileServerView[]>("/v1/file-servers");
    share = servers.flatMap(({ shares }) => shares).find((one) => one.name === name);
    return share?.state === state;
  };
  await cluster.until(`share '${name}' is ${state}`, isSo).catch((cause: unknown) => {
    throw new Error(`share '${name}' is ${share?.state}, not ${state}: ${share?.reason}`, { cause });
  });
  return share!.reason;
}

/** Replaces SambaOptions, and starts the server with it. */
export async function setOptions(cluster: LabCluster, option: string): Promise<void> {
  await cluster.muster("n1", "resource", "set", "files server", `SambaOptions=${option}`);
  await cluster.muster("n1", "resource", "restart", "files server");
}
