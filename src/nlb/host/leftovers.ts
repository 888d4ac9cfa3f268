import { Nftables } from "../../platform/network/nftables.ts";
import { ClusterAdapter } from "../filter/adapter.ts";
import { NftFilter } from "../filter/nft-filter.ts";
import { EngineFilter } from "../filter/xdp-filter.ts";
import { readBalancedHost, readLifecycle } from "./files.ts";

/**
 * Removes what a crashed host left in the kernel, where no later incarnation will. Nothing of the host may run.
 *
 * @returns false = there is nothing of it
 * @throws MusterError when the directory, the adapter or the kernel cannot be used
 */
export async function clearLeftovers(directory: string, log: (line: string) => void): Promise<boolean> {
  const file = readBalancedHost(directory);
  if (file === null) return false;
  const { incarnation } = readLifecycle(directory);
  const filter = new EngineFilter(
    new NftFilter(new Nftables(), { adapter: file.adapter, hardwareAddress: "" }, incarnation),
    file.adapter,
    incarnation,
    file.engine,
    log,
  );
  const left = filter.leftover().incarnation;
  // A later one is another cluster's, which has the adapter by now; an earlier one is ours, if the last incarnation
  // exited during startup.
  if (left === null || left > incarnation) return false;
  // The addresses first: without the filter every packet would be answered.
  const adapter = await ClusterAdapter.open(
    file.adapter,
    () => undefined,
    () => undefined,
    log,
  );
  await adapter.close();
  filter.remove();
  return true;
}
