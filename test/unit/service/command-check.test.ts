import assert from "node:assert/strict";
import { test } from "node:test";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { Driver } from "../core/driver.ts";

const NAME: PropertyBag = { Name: "web", DnsZone: "example.org", TsigKeyFile: "/etc/key" };

test("a name in DNS belongs to one resource, however it is written", () => {
  const driver = Driver.started();
  driver.do({ verb: "group.create", name: "web" });
  const create = (name: string, privateProperties: PropertyBag) =>
    ({ verb: "resource.create", group: "web", name, type: "Network Name", privateProperties }) as const;
  const check = (values: PropertyBag): void =>
    checkCommand(driver.state, create("second", { ...NAME, ...values }), { isGated: true });
  check({});
  driver.do(create("first", NAME));
  const taken: readonly PropertyBag[] = [{}, { Name: "WEB" }, { Name: "other", DnsName: "Web" }];
  const free: readonly PropertyBag[] = [{ Name: "other" }, { DnsName: "other" }, { DnsZone: "example.net" }];
  for (const same of taken) assert.throws(() => check(same), { code: "MUSTER_NAME_IN_USE" }, JSON.stringify(same));
  for (const other of free) check(other);
});

test("an address belongs to one resource, also where the nodes share one machine", () => {
  const driver = Driver.started();
  driver.do({ verb: "group.create", name: "web" });
  const create = (name: string, Address: string) =>
    ({ verb: "resource.create", group: "web", name, type: "IP Address", privateProperties: { Address } }) as const;
  const set = (resource: string, privateProperties: PropertyBag) =>
    ({ verb: "resource.set", resource, privateProperties }) as const;
  driver.do(create("first", "127.0.0.7"));
  driver.do(create("second", "127.0.0.8"));
  const taken = { code: "MUSTER_ADDRESS_IN_USE", message: /'first' of the role 'web'/ };
  assert.throws(() => checkCommand(driver.state, create("third", "127.0.0.7"), { isGated: false }), taken);
  assert.throws(() => checkCommand(driver.state, set("second", { Address: "127.0.0.7" }), { isGated: false }), taken);
  checkCommand(driver.state, create("third", "127.0.0.9"), { isGated: false });
  // An older log may hold both: whatever else is to be changed can be.
  driver.do(set("second", { Address: "127.0.0.7" }));
  checkCommand(driver.state, set("second", { SubnetMask: "255.0.0.0" }), { isGated: false });
});
