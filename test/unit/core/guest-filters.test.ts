import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { VIRTUAL_MACHINE } from "../../../src/model/vms/spec.ts";
import { Driver } from "./driver.ts";

function withVm(): Driver {
  const driver = Driver.started(2, true);
  driver.do({ verb: "group.create", name: "vm" });
  const privateProperties = {
    Uuid: "00000000-0000-0000-0000-000000000001",
    MachineType: "pc-q35-7.2",
    Networks: ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=8", "net1 bridge=br1 mac=52:54:00:00:00:02 slot=9"],
  };
  driver.do({ verb: "resource.create", name: "guest", group: "vm", type: VIRTUAL_MACHINE, privateProperties });
  return driver;
}

test("a new machine is filtered, and an exempt one is not, even after its file is applied", () => {
  const { state } = withVm();
  assert.deepEqual(core.describeUnfilteredVms(state), []);
  const exempt = withVm();
  exempt.do({ verb: "resource.set", resource: "guest", privateProperties: { UnfilteredNetworks: ["net0", "net1"] } });
  assert.deepEqual(core.describeUnfilteredVms(exempt.state), [
    { role: "vm", resource: "guest", adapters: ["net0", "net1"] },
  ]);
  assert.deepEqual(core.changesTo(exempt.state, core.describeDocument(state), false).commands, []);
});

test("the addresses of roles are protected, also while they are offline", () => {
  assert.equal(core.addressesForGuestFilters(Driver.started(2, true).state), null);
  const driver = withVm();
  const before = core.addressesForGuestFilters(driver.state)!;
  driver.do({ verb: "group.create", name: "web" });
  for (const [type, Address] of [
    ["IP Address", "10.0.0.70"],
    ["IPv6 Address", "FD00:0::70"],
  ] as const)
    driver.do({ verb: "resource.create", name: type, group: "web", type, privateProperties: { Address } });
  assert.deepEqual(core.addressesForGuestFilters(driver.state), [...before, "10.0.0.70", "fd00::70"].sort());
});
