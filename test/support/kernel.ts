import type { KernelHost } from "../../src/lab/kernel/host.ts";
import { withLab } from "../lab/support/with-lab.ts";

export interface WithKernelOptions {
  /** Sizes in bytes of /dev/ubdb, /dev/ubdc and so on. */
  readonly disks?: readonly number[];
  readonly memoryMb?: number;
  /** More of Debian's packages. */
  readonly packages?: readonly string[];
  /** Adds a storage host with Ceph. The host then keeps its network. */
  readonly storage?: "ceph";
}

/**
 * Runs the body with one host that has its own kernel and only a loopback network, and leaves nothing behind. The host
 * sees this repository and its Node at their usual paths. What it writes elsewhere stays in the host.
 */
export function withKernel<Value>(
  options: WithKernelOptions,
  body: (host: KernelHost) => Promise<Value>,
): Promise<Value> {
  return withLab({ hosts: 1, kernel: options }, async (lab) => {
    const host = lab.hosts[0] as KernelHost;
    if (options.storage === undefined)
      await host.run(["sh", "-c", host.addresses.map(({ device }) => `ip link delete ${device}`).join("\n")]);
    try {
      return await body(host);
    } catch (error) {
      process.stderr.write(`--- the kernel ---\n${host.console.split("\n").slice(-30).join("\n")}\n`);
      throw error;
    }
  });
}
