import assert from "node:assert/strict";
import { after, test } from "node:test";
import { coreGroupOf, createCoreGroup } from "../../../src/cli/commands/core-group.ts";
import { connect } from "../../../src/cli/connect.ts";
import { invalid } from "../../../src/model/errors.ts";
import { openInProcess } from "./in-process.ts";

const { facade, muster, close } = await openInProcess();
after(close);

const interfaces = [
  { adapter: "eth0", hardwareAddress: "", addresses: ["10.0.0.1/24"], defaultGateway: true },
  { adapter: "eth1", hardwareAddress: "", addresses: ["10.1.0.1/24"], defaultGateway: false },
];

test("role create warns of a network that is not for clients", async () => {
  await facade.command({ verb: "network.discover", node: "n1", interfaces });
  assert.match(await muster("role create front --address 10.0.0.60 --no-wait"), /^Created role/);
  assert.match(await muster("role create back --address 10.1.0.60 --no-wait"), /not for clients.*\nCreated role/);
});

test("a refused cluster address is not answered with --force, which cluster create does not have", async (context) => {
  const core = coreGroupOf("office", { address: "10.9.0.50/24" })!;
  const client = await connect({});
  context.mock.method(client, "run", async (name: string) => {
    if (name === "resource create") throw invalid("Address", "it is in use");
  });
  await assert.rejects(createCoreGroup(client, core), { message: /in use/, next: /muster cluster set-address/ });
});

test("heartbeat properties that are set to their defaults are explained", async (context) => {
  Object.assign(facade.configuration, { host: { tokenMs: 500 } });
  context.after(() => Reflect.deleteProperty(facade.configuration, "host"));
  assert.match(await muster("cluster set SameSubnetDelay=1s SameSubnetThreshold=10"), /1215 ms.*profile/);
  assert.doesNotMatch(await muster("cluster set SameSubnetThreshold=11"), /profile/);
  assert.match(await muster("cluster set SameSubnetThreshold=10 --dry-run"), /profile/);
});

test("status does not count Available Storage as a role that is missing", async () => {
  const counted = async (): Promise<string> => /of \d+ roles/.exec(await muster("status"))![0];
  const before = await counted();
  await facade.command({ verb: "group.create", name: "Available Storage" });
  assert.equal(await counted(), before);
});
