import { Qmp } from "../../src/drivers/qemu/qmp.ts";
import { CHASSIS } from "../../src/lab/kernel/wire.ts";
import type { LabHost } from "../../src/lab/lab.ts";

const LIMIT_MS = 60_000;

/** Has QEMU pause or resume a host. Its clocks and its watchdogs stand still meanwhile. */
export async function orderHypervisor(host: LabHost, command: "stop" | "cont"): Promise<void> {
  const qmp = await Qmp.connect(`/proc/${host.initProcessId}/root${CHASSIS.monitor}`, LIMIT_MS);
  await qmp.execute(command).finally(() => qmp.close());
}
