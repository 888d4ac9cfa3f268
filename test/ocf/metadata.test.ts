import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ResourceTypeRecord } from "../../src/model/objects.ts";
import { validateProperties } from "../../src/model/properties.ts";
import { AgentProperty, parseAgentName } from "../../src/model/roles/agents.ts";
import { installedAgents, readAgent } from "../../src/resources/ocf/agents.ts";
import { agentType } from "../../src/resources/ocf/index.ts";
import { lengthMs, typeOfAgent } from "../../src/resources/ocf/metadata.ts";
import { Driver } from "../unit/core/driver.ts";

const NGINX = { provider: "heartbeat", agent: "nginx" };

function described(parameters: string, actions = ""): ResourceTypeRecord {
  return typeOfAgent(
    NGINX,
    `<?xml version="1.0"?><!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd"><resource-agent name="nginx" version="0.1">
      <shortdesc lang="en">A
        server</shortdesc><parameters>${parameters}</parameters><actions>${actions}</actions></resource-agent>`,
  );
}

const own = ({ privateProperties }: ResourceTypeRecord): unknown =>
  privateProperties
    .filter(({ name }) => !(Object.values(AgentProperty) as string[]).includes(name))
    .map(({ name, type, default: value, required, oneOf }) => ({ name, type, value, required, oneOf }));

describe("the metadata of an agent", () => {
  test("names that the agent does not obey are put right, yes and no are written as the agent writes them", () => {
    const type = described(
      `<parameter name="testclient" required="1"><content type="string"/></parameter>
       <parameter name="fast"><content type="boolean" default="no"/></parameter>
       <parameter name="safe"><content type="boolean" default="127.0.0.1"/></parameter>
       <parameter name="port"><content type="integer"/></parameter>
       <parameter name="tries"><content type="integer" default="5"/></parameter>`,
    );
    assert.equal(type.description, "A server");
    assert.deepEqual(own(type), [
      { name: "client", type: "string", value: "", required: true, oneOf: undefined },
      { name: "fast", type: "string", value: "no", required: undefined, oneOf: ["yes", "no"] },
      { name: "safe", type: "string", value: "127.0.0.1", required: undefined, oneOf: undefined },
      { name: "port", type: "string", value: "", required: undefined, oneOf: undefined },
      { name: "tries", type: "number", value: 5, required: undefined, oneOf: undefined },
    ]);
  });

  test("limits and intervals are those of its actions, but it is not asked more often than others", () => {
    const action = (name: string, rest: string): string => `<action name="${name}" ${rest}/>`;
    const often = described("", action("monitor", `timeout="10" interval="10s"`) + action("stop", `timeout="2min"`));
    const limits = new Map(often.privateProperties.map((one) => [one.name, one.default]));
    assert.deepEqual(often.properties, {});
    assert.equal(limits.get("HealthCheckTimeout"), 15_000);
    assert.equal(limits.get("StopTimeout"), 180_000);
    const seldom = described("", action("monitor", `depth="0" interval="300s"`));
    assert.deepEqual(seldom.properties, { IsAlivePollInterval: 300_000 });
  });

  test("lengths of time have a unit or are seconds", () => {
    assert.deepEqual(
      ["20s", "10", "2min", "500ms", "soon", undefined].map((text) => lengthMs(text, 7)),
      [20_000, 10_000, 120_000, 500, 7_000, 7_000],
    );
  });

  test("text that an agent has not escaped hides no parameter", () => {
    const { privateProperties } = described(
      `<parameter name="first"><longdesc>a && b &lt; <![CDATA[c & d]]> <file></longdesc></parameter>
       <parameter name="second"><content default="run 2>&1"/></parameter>`,
    );
    assert.equal(privateProperties[0]!.description, "a && b < c & d");
    assert.equal(privateProperties[1]!.default, "run 2>&1");
  });

  test("something else than an agent is refused", () => {
    assert.throws(() => typeOfAgent(NGINX, "usage: nginx"), /does not describe itself/);
  });

  const installed = installedAgents();
  test(
    `all ${installed.length} agents of this machine are types that a cluster takes`,
    { skip: installed.length === 0 },
    async (t) => {
      const driver = new Driver();
      const broken: string[] = [];
      const take = async (text: string): Promise<void> => {
        const name = parseAgentName(text)!;
        const record = await readAgent(name).catch((error: Error) => error.message);
        if (typeof record === "string") {
          broken.push(text);
          return;
        }
        assert.equal(record.name, text);
        driver.do({ verb: "type.register", type: record });
        assert.ok(agentType(record) !== undefined);
        for (const property of record.privateProperties)
          validateProperties(record.privateProperties, { [property.name]: property.default }, text);
      };
      for (let next = 0; next < installed.length; next += 4)
        await Promise.all(installed.slice(next, next + 4).map(take));
      t.diagnostic(`without a description: ${broken.join(", ") || "none"}`);
      // IPv6addr needs a library that its package does not bring.
      assert.deepEqual(
        broken.filter((name) => name !== "ocf:heartbeat:IPv6addr"),
        [],
      );
    },
  );
});
