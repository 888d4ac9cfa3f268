import assert from "node:assert/strict";
import { test } from "node:test";
import { describeCluster, describeDocument, describeDomain, domainOf, sealedValues } from "../../../src/core/index.ts";
import type { DomainRecord } from "../../../src/model/domain.ts";
import { AccessPoint } from "../../../src/model/properties/cluster.ts";
import { isPasswordDue } from "../../../src/service/domain/keeper.ts";
import { Driver } from "./driver.ts";

const JOINED: DomainRecord = {
  domain: "lab.test",
  workgroup: "LAB",
  account: "CLUS",
  password: "sealed:first",
  changedAtWallMs: 0,
};
const DAY_MS = 86_400_000;

function record(replaces: string, next: DomainRecord | null) {
  return { verb: "domain.record", replaces, record: next } as const;
}

test("AdminAccessPoint follows the cluster's name in DNS and its account", () => {
  const driver = Driver.started(1);
  const accessPoint = (): unknown => describeCluster(driver.state).properties["AdminAccessPoint"];
  driver.do({ verb: "group.create", name: "core", properties: { GroupType: 1 } });
  const resource = { verb: "resource.create", group: "core" } as const;
  driver.do({ ...resource, name: "address", type: "IP Address", privateProperties: { Address: "127.0.0.60" } });
  assert.equal(accessPoint(), AccessPoint.None);
  driver.do(record("", JOINED));
  assert.equal(accessPoint(), AccessPoint.ActiveDirectoryAndDns);
  assert.deepEqual(describeDomain(driver.state).names, [
    { name: "clus.lab.test", role: null, addresses: ["127.0.0.60"], ttlS: 1_200 },
  ]);
  const privateProperties = { Name: "clus", DnsZone: "lab.test", TsigKeyFile: "/etc/key" };
  driver.do({ ...resource, name: "name", type: "Network Name", privateProperties });
  assert.deepEqual(describeDomain(driver.state).names[0]?.addresses, [], "one name has one writer");
  driver.do(record("sealed:first", null));
  assert.equal(accessPoint(), AccessPoint.Dns);
});

test("a node that has missed a step of a password change cannot overwrite it", () => {
  const driver = Driver.started(1);
  driver.do(record("", JOINED));
  driver.refused(record("", JOINED), "MUSTER_DOMAIN_CHANGED");
  driver.do(record("sealed:first", { ...JOINED, nextPassword: "sealed:second" }));
  driver.refused(record("sealed:first", { ...JOINED, nextPassword: "sealed:other" }), "MUSTER_DOMAIN_CHANGED");
  assert.equal(domainOf(driver.state)?.nextPassword, "sealed:second");
});

test("passwords are encrypted, follow a rotation of the keys, and are in no answer", () => {
  const driver = Driver.started(1);
  driver.refused(record("", { ...JOINED, password: "clear" }), "MUSTER_INVALID_ARGUMENT");
  driver.do(record("", { ...JOINED, nextPassword: "sealed:second" }));
  assert.deepEqual(sealedValues(driver.state), ["sealed:first", "sealed:second"]);
  const answers = [describeDomain, describeCluster, describeDocument].map((describe) => describe(driver.state));
  assert.doesNotMatch(JSON.stringify(answers), /sealed:/);
});

test("the password is changed after 30 days, and an interrupted change does not wait for that", () => {
  assert.equal(isPasswordDue(JOINED, 29 * DAY_MS), false);
  assert.equal(isPasswordDue(JOINED, 30 * DAY_MS), true);
  assert.equal(isPasswordDue({ ...JOINED, nextPassword: "sealed:second" }, 0), true);
});
