import { invalid } from "../../model/errors.ts";
import type { StopMode } from "../../model/vms/migrations.ts";
import type { VmView } from "../../model/vms/requests.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import { ask, command } from "./cluster/asking.ts";
import type { CimClass, Namespace, Read } from "./definition.ts";
import { needed, numberOf, property, timeOut } from "./parts.ts";

/** Virtual machines, with the classes that Hyper-V has for them. Each node shows those of the whole cluster. */

type Vm = VmView & { readonly hardware: VmSpec };

const EnabledState = { Unknown: 0, Enabled: 2, Disabled: 3, ShuttingDown: 4, Starting: 10 } as const;
const HealthState = { OK: 5, CriticalFailure: 25 } as const;
const RequestedState = { Enabled: 2, Disabled: 3, ShutDown: 4, Offline: 6 } as const;
const STOP_MODES = new Map<number, StopMode>([
  [RequestedState.Disabled, "turnOff"],
  [RequestedState.ShutDown, "shutDown"],
  [RequestedState.Offline, "save"],
]);
const STATES: Partial<Record<VmView["state"], number>> = {
  Online: EnabledState.Enabled,
  Offline: EnabledState.Disabled,
  Failed: EnabledState.Disabled,
  OnlinePending: EnabledState.Starting,
  OfflinePending: EnabledState.ShuttingDown,
};

/** One whose properties are invalid has no UUID, and so no key. */
const all = async (read: Read): Promise<Vm[]> =>
  (await ask(read, "vm list")).filter((one): one is Vm => one.hardware !== null);
const guidOf = ({ hardware }: Vm): string => hardware.uuid.toUpperCase();
const elementName = property<Vm>(
  "ElementName",
  "string",
  "The name of the machine, and of its role.",
  ({ name }) => name,
);

const computerSystem: CimClass<Vm> = {
  name: "Msvm_ComputerSystem",
  about: "A virtual machine. Its Name is its UUID.",
  properties: [
    { ...property("Name", "string", "Its UUID.", guidOf), isKey: true },
    elementName,
    {
      ...property<Vm>("EnabledState", "uint16", "A saved machine is Disabled.", ({ state }) => STATES[state] ?? 0),
      words: EnabledState,
    },
    {
      ...property<Vm>("HealthState", "uint16", "Whether it has failed.", ({ state }) =>
        state === "Failed" ? HealthState.CriticalFailure : HealthState.OK,
      ),
      words: HealthState,
    },
    property("OwnerNode", "string", "Muster extension: the node that has it.", ({ ownerNode }) => ownerNode),
    property("Reason", "string", "Muster extension: why it is in this state.", ({ reason }) => reason.text),
  ],
  methods: [
    {
      name: "RequestStateChange",
      about: "Starts it (2), turns it off (3), shuts it down (4) or saves it (6).",
      parameters: [needed("RequestedState", "The new state.", { type: "uint16", words: RequestedState }), timeOut],
      asks(given, { name: group }) {
        const wanted = numberOf(given, "RequestedState")!;
        if (wanted === RequestedState.Enabled) return [command({ verb: "group.online", group })];
        if (!STOP_MODES.has(wanted)) throw invalid("RequestedState", "allowed: 2, 3, 4, 6");
        return [command({ verb: "group.offline", group, mode: STOP_MODES.get(wanted) })];
      },
    },
  ],
  all,
};

function settingData(kind: string, about: string, quantity: (hardware: VmSpec) => number): CimClass<Vm> {
  return {
    name: `Msvm_${kind}SettingData`,
    about,
    properties: [
      {
        ...property<Vm>("InstanceID", "string", "Has the machine's UUID.", (one) => `Muster:${guidOf(one)}`),
        isKey: true,
      },
      elementName,
      property("VirtualQuantity", "uint64", "As configured.", ({ hardware }) => quantity(hardware)),
    ],
    all,
  };
}

export const virtualization: Namespace = {
  name: "root/virtualization/v2",
  classes: [
    computerSystem,
    settingData("Memory", "The memory of a virtual machine, in MiB.", ({ memoryMib }) => memoryMib),
    settingData("Processor", "The number of processors of a virtual machine.", ({ processors }) => processors),
  ],
  associations: [],
};
