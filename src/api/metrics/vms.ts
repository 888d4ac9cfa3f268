import type { VmView } from "../../model/vms/requests.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";

/** The state and the owner of a VM are those of its role. */
export function vmFamilies(vms: readonly VmView[], { cluster = "" }: Labels): string[] {
  const gauge = (name: string, help: string, read: (vm: VmView) => number | undefined): string => {
    const samples = vms.flatMap((vm): Sample[] => {
      const value = read(vm);
      return value === undefined ? [] : [[{ cluster, role: vm.name }, value]];
    });
    return family(name, "gauge", help, samples);
  };
  return [
    gauge("muster_vm_running", "1 = the guest runs: it is neither paused nor asleep.", ({ state, conditions = [] }) =>
      Number(state === "Online" && !conditions.some(({ kind }) => kind === "guestPaused" || kind === "guestAsleep")),
    ),
    gauge("muster_vm_moving", "1 = it is moving to another node.", ({ movingTo }) => Number(movingTo !== null)),
    gauge("muster_vm_restart_pending", "1 = it runs with other hardware than is configured.", ({ restartPending }) =>
      Number(restartPending.length > 0),
    ),
    gauge("muster_vm_memory_bytes", "Its configured memory.", ({ hardware }) =>
      hardware === null ? undefined : hardware.memoryMib * 1024 ** 2,
    ),
    gauge("muster_vm_processors", "Its configured processors.", ({ hardware }) => hardware?.processors),
  ];
}
