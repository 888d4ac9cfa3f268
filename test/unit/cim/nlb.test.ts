import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { createNlbApi } from "../../../src/nlb/api/server.ts";
import { ruleKey } from "../../../src/nlb/core/parameters.ts";
import type { NlbFacade } from "../../../src/nlb/host/facade.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import {
  className,
  instance,
  instanceName,
  keyOf,
  method,
  operation,
  property,
  value,
} from "../../support/cim-requests.ts";
import { checkCimXml } from "../../support/cim-rules.ts";
import { cluster, host, rule } from "../nlb/support.ts";

const TOKEN = "a-token";
const NAMESPACE = "root/MicrosoftNLB";
const NODE = "MicrosoftNLB_Node";
const RULE = "MicrosoftNLB_PortRuleEx";
const web = rule();

describe("load balancing for management tools", () => {
  let api: ApiServer;
  let asked: unknown[] = [];
  let code = 1_000;

  beforeEach(async () => {
    asked = [];
    code = 1_000;
    const views = [1, 2].map((id) => ({
      id,
      name: `host${id}`,
      address: `10.77.0.${id}`,
      state: "converged",
      code: 1_007,
      why: null,
    }));
    const shares = [{ host: 2, state: "enabled" }];
    const facade = {
      configuration: {
        adapter: "eth0",
        host: host(2, { rules: { [ruleKey(web)]: { weight: 30, handlingPriority: 2 } } }),
      },
      status: async () => ({
        cluster: cluster([web]),
        self: 2,
        hosts: views,
        rules: [{ key: ruleKey(web), rule: web, shares }],
      }),
      command: async (request: { readonly hosts: readonly number[] }) => {
        asked.push(request);
        return [{ host: request.hosts[0], code, problem: null }];
      },
      changeCluster: async (change: unknown) => ({ place: asked.push(change) }),
      changeHost: async (change: unknown) => ({ place: asked.push(change) }),
    };
    api = await createNlbApi(facade as unknown as NlbFacade, { token: TOKEN });
  });

  async function post(payload: string): Promise<string> {
    const headers = { authorization: `Basic ${Buffer.from(`x:${TOKEN}`).toString("base64")}` };
    const answer = await api.inject({ method: "POST", url: "/cimom", headers, payload });
    assert.equal(answer.statusCode, 200, answer.payload);
    checkCimXml(answer.payload);
    return answer.payload;
  }

  test("hosts, settings and rules are listed; the host that answers comes first", async () => {
    const list = (of: string): Promise<string> =>
      post(operation("EnumerateInstances", { ClassName: className(of) }, NAMESPACE));
    assert.match(await list(NODE), /10\.77\.0\.10:2<[^]*10\.77\.0\.10:1</);
    assert.match(await list("MicrosoftNLB_ClusterSetting"), /web\.example\.org/);
    assert.match(await list("MicrosoftNLB_NodeSetting"), /"AliveMessagePeriod" TYPE="uint32"><VALUE>100</);
    assert.match(await list(RULE), /"LoadWeight" TYPE="uint32"><VALUE>30<[^]*"PortState" TYPE="uint32"><VALUE>1</);
    assert.match(await list("MicrosoftNLB_NodeNodeSetting"), /REFERENCECLASS="MicrosoftNLB_NodeSetting"/);
  });

  test("a host is drained; what it refuses is an error", async () => {
    const call = (name: string, parameters = {}): string =>
      method(name, instanceName(NODE, "10.77.0.10:1"), parameters, NAMESPACE);
    assert.match(await post(call("DrainStop")), /<RETURNVALUE PARAMTYPE="uint32"><VALUE>1000</);
    await post(call("DisableEx", { VirtualIpAddress: value("255.255.255.255"), Port: value("80") }));
    const common = { hosts: [1], deadlineMs: null };
    assert.deepEqual(asked, [
      { verb: "drainstop", rule: null, ...common },
      { verb: "disable", rule: ruleKey(web), ...common },
    ]);
    assert.match(await post(call("Disable", { Port: value("443") })), /no rule for 255.255.255.255 has 443/);
    code = 1_013;
    assert.match(await post(call("Start")), /<ERROR CODE="1" DESCRIPTION="Load balancing is suspended on host 1/);
  });

  test("a rule is changed, made and deleted", async () => {
    const keys =
      keyOf("Name", "10.77.0.10:2") + keyOf("VirtualIpAddress", "255.255.255.255") + keyOf("StartPort", "80");
    const path = `<INSTANCENAME CLASSNAME="${RULE}">${keys}</INSTANCENAME>`;
    const inside = instance(RULE, property("Affinity", "2", "uint32") + property("LoadWeight", "70", "uint32"));
    const ModifiedInstance = `<VALUE.NAMEDINSTANCE>${path}${inside}</VALUE.NAMEDINSTANCE>`;
    await post(operation("ModifyInstance", { ModifiedInstance }, NAMESPACE));
    const made = [
      ["Name", "10.77.0.10:2"],
      ["VirtualIpAddress", "10.77.0.11"],
      ["StartPort", "443"],
      ["Protocol", "1"],
    ];
    const NewInstance = instance(RULE, made.map(([name, text]) => property(name!, text!)).join(""));
    await post(operation("CreateInstance", { NewInstance }, NAMESPACE));
    await post(operation("DeleteInstance", { InstanceName: path }, NAMESPACE));
    assert.deepEqual(asked, [
      { kind: "setRule", rule: ruleKey(web), values: { affinity: "network" } },
      { rules: { [ruleKey(web)]: { weight: 70 } } },
      { kind: "addRule", rule: rule({ virtualAddress: "10.77.0.11", startPort: 443, endPort: 443 }), own: {} },
      { kind: "deleteRule", rule: ruleKey(web) },
    ]);
  });
});
