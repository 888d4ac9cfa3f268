import { ChevronDown, Ellipsis } from "lucide-preact";
import type { VmView } from "../../../model/vms/requests.ts";
import type { Choice } from "../../actions/action.ts";
import { additionsTo, devicesOf, titleOf } from "../../actions/hardware.ts";
import type { Device } from "../../actions/hardware.ts";
import { session } from "../../data/session.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { Menu } from "../../parts/Menu.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { StateIcon } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";

const items = (choices: readonly Choice[]) => () =>
  choices.map((one) => (
    <ActionButton key={one.label} choice={one} variant={one.label === "Remove" ? "destructive" : ""} />
  ));

function buttons(device: Device) {
  const [first, ...rest] = device.choices;
  const name = `More actions for ${titleOf(device)}`;
  const icon = <Ellipsis key="icon" aria-hidden="true" />;
  return (
    <div class="actions">
      {first && <ActionButton choice={first} variant="small" />}
      {rest.length > 0 && <Menu name={name} button={icon} variant="plain icon-only" items={items(rest)} />}
    </div>
  );
}

function setting({ text, pending }: Device) {
  return (
    <>
      {text}
      {pending !== undefined && (
        <div class="warn">
          <StateIcon variant="warn" /> {pending}
        </div>
      )}
    </>
  );
}

const title = ({ kind, name }: Device) => (
  <>
    <strong>{kind}</strong> <span class="quiet">{name}</span>
  </>
);

/** The devices of a virtual machine, with the forms that add, change and remove them. */
export function Hardware({ vm }: { readonly vm: VmView }) {
  const { name, hardware, problem } = vm;
  if (hardware === null) return <Notice variant="bad">Its properties are invalid. {problem}</Notice>;
  const mayChange = session.value?.access === "Full";
  const add = (
    <>
      Add <ChevronDown aria-hidden="true" />
    </>
  );
  return (
    <Card title="Devices" tools={mayChange && <Menu button={add} items={items(additionsTo(name, hardware))} />}>
      <div class="devices">
        <Table<Device>
          name="Devices"
          rows={devicesOf(vm, hardware)}
          keyOf={titleOf}
          isPart
          empty=""
          columns={[
            { name: "Device", value: titleOf, cell: title },
            { name: "Setting", value: ({ text }) => text, cell: setting, isWide: true },
            ...(mayChange ? [{ name: "Actions", isAction: true, value: () => "", cell: buttons }] : []),
          ]}
        />
      </div>
    </Card>
  );
}
