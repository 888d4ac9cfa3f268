import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { planRole } from "../../../src/core/new-roles/plan.ts";
import { upgradeRow } from "../../../src/core/state/level.ts";
import { typeOfAgent } from "../../../src/resources/ocf/metadata.ts";
import { Driver } from "./driver.ts";

/** A database that an OCF agent runs must not fail over to another node's old data either. */

const typeOf = (agent: string, parameter: string) =>
  typeOfAgent(
    { provider: "heartbeat", agent },
    `<resource-agent><parameters><parameter name="${parameter}"/></parameters></resource-agent>`,
  );
const TYPES = [
  typeOf("redis", "config"),
  typeOf("pgsql", "pgdata"),
  typeOf("mysql", "datadir"),
  typeOf("nginx", "port"),
];

function withAgents(): Driver {
  const driver = Driver.started(2);
  for (const type of TYPES) driver.do({ verb: "type.register", type });
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
  return driver;
}

test("such a role is created only with its data on its disk, or with an explicit choice", () => {
  const { state } = withAgents();
  const plan = (agent: string, more: object = {}) => planRole(state, { name: "db", agent, ...more }, {});
  assert.throws(() => plan("redis"), /--agent: .*--disk NAME:\/var\/lib\/redis.*LocalData=yes/);
  assert.throws(() => plan("mysql", { disks: ["data:/srv/data"] }), /\/var\/lib\/mysql/);
  assert.throws(() => plan("pgsql", { disks: ["data:/srv/data"], settings: ["pgdata=/srv/other"] }), /\/srv\/other/);
  plan("pgsql", { disks: ["data:/srv/data"], settings: ["pgdata=/srv/data/main"] });
  plan("redis", { disks: ["data:/var/lib/redis"] });
  plan("redis", { settings: ["LocalData=yes"] });
  plan("redis", { instances: "all" });
  plan("nginx");
});

test("the upgrade lists an existing one, with a command that works on a type of the previous release", () => {
  const [redis] = TYPES;
  const former = { ...redis!, privateProperties: redis!.privateProperties.filter(({ name }) => name !== "LocalData") };
  assert.deepEqual(upgradeRow("resourceTypes", former), redis);
  const driver = withAgents();
  driver.do({ verb: "group.create", name: "cache" });
  driver.do({ verb: "resource.create", name: "redis", group: "cache", type: redis!.name });
  const notes = () => core.dryRun(driver.state, { verb: "cluster.upgrade" }).plan!.notes.join("\n");
  assert.match(notes(), /'redis' has its data in \/var\/lib\/redis.* Next: muster resource set redis LocalData=yes/);
  driver.do({ verb: "resource.set", resource: "redis", privateProperties: { LocalData: 1 } });
  assert.doesNotMatch(notes(), /redis/);
});
