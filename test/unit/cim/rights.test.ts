import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { keysOf } from "../../../src/cim/core/objects.ts";
import { failoverCluster } from "../../../src/cim/schema/cluster/index.ts";
import type { CimClass, CimMethod } from "../../../src/cim/schema/definition.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { className, instance, instanceName, method, operation, property, value } from "../../support/cim-requests.ts";
import { invocation, message, WMI, wsen, wxf } from "../../support/wsman-requests.ts";
import { FacadeOfCore } from "../api/facade.ts";

const OWN = "token-of-the-cluster";
/** Objects that every class with methods or changes has here. */
const OBJECTS: Readonly<Record<string, string>> = {
  MSCluster_Cluster: "test",
  MSCluster_Node: "n3",
  MSCluster_ResourceGroup: "web",
  MSCluster_Resource: "program",
  MSCluster_GroupSet: "first",
  MSCluster_AffinityRule: "apart",
  MSCluster_Network: "lan",
  MSCluster_ClusterSharedVolume: "data",
};
/** Arguments that the methods take. */
const ARGUMENTS: Readonly<Record<string, string>> = {
  newName: "another",
  GroupName: "made",
  NodeName: "n1",
  NodeNames: "n1",
  HostName: "n1",
  Group: "other",
  Resource: "disk",
  ResourceName: "more",
  ResourceType: "Generic Application",
  PrivateProperties: "CommandLine=/srv/more",
  Expression: "[disk]",
};
/** What an operator may do to roles, beside looking. */
const OPERATIONS = new Set(["BringOnline", "TakeOffline", "MoveToNewNode", "CancelOperation"]);

interface Call {
  readonly name: string;
  readonly isOpenToOperators: boolean;
  readonly urls: Readonly<Record<"/cimom" | "/wsman", string>>;
}

/** Everything by which something can be changed, as both protocols ask for it. */
const changes: readonly Call[] = failoverCluster.classes.flatMap((of) => {
  const name = OBJECTS[of.name];
  if (name === undefined) return [];
  const methods = (of.methods ?? []).filter(({ asks }) => asks !== undefined);
  return [...methods.map((one) => calling(of, one, name)), ...changing(of, name)];
});

function calling(of: CimClass, one: CimMethod, named: string): Call {
  // It is for empty roles only.
  const name = one.name === "DeleteGroup" ? "other" : named;
  const given = one.parameters.flatMap((parameter) => {
    const text = ARGUMENTS[parameter.name];
    return text === undefined || parameter.direction === "out" ? [] : [{ ...parameter, text }];
  });
  const isStatic = one.isStatic === true;
  const inXml = given.map(({ name, isArray, text }) => {
    return [name, isArray === true ? `<VALUE.ARRAY>${value(text)}</VALUE.ARRAY>` : value(text)];
  });
  const inside = given.map(({ name, text }) => `<p:${name}>${text}</p:${name}>`).join("");
  return {
    name: `${of.name}.${one.name}`,
    isOpenToOperators: OPERATIONS.has(one.name),
    urls: {
      "/cimom": method(
        one.name,
        isStatic ? className(of.name) : instanceName(of.name, name),
        Object.fromEntries(inXml),
      ),
      "/wsman": invocation(of.name, one.name, isStatic ? {} : { Name: name }, inside),
    },
  };
}

function changing(of: CimClass, name: string): Call[] {
  const uri = `${WMI}/${of.name}`;
  const selectors = { [keysOf(of)[0]!.name]: name };
  const named = instanceName(of.name, name);
  const described = of.properties.some((one) => one.name === "Description" && one.written !== undefined);
  const inside = instance(of.name, property("Description", "x"));
  const changed = `<VALUE.NAMEDINSTANCE>${named}${inside}</VALUE.NAMEDINSTANCE>`;
  const call = (what: string, cimXml: string, wsMan: string): Call => ({
    name: `${what} ${of.name}`,
    isOpenToOperators: false,
    urls: { "/cimom": cimXml, "/wsman": wsMan },
  });
  return [
    ...(of.change === undefined || !described
      ? []
      : [
          call(
            "change",
            operation("ModifyInstance", { ModifiedInstance: changed }),
            message({ action: `${wxf}/Put`, uri, selectors, body: "<x><Description>x</Description></x>" }),
          ),
        ]),
    ...(of.create === undefined
      ? []
      : [
          call(
            "create",
            operation("CreateInstance", { NewInstance: instance(of.name, property("Name", "created")) }),
            message({ action: `${wxf}/Create`, uri, body: "<x><Name>created</Name></x>" }),
          ),
        ]),
    ...(of.remove === undefined
      ? []
      : [
          call(
            "delete",
            operation("DeleteInstance", { InstanceName: named }),
            message({ action: `${wxf}/Delete`, uri, selectors }),
          ),
        ]),
  ];
}

describe("rights of management tools", () => {
  let api: ApiServer;
  let facade: FacadeOfCore;
  let address = 0;
  const tokens: Record<string, string> = {};

  before(async () => {
    facade = new FacadeOfCore();
    api = await createApi(facade, { token: OWN });
    for (const name of ["web", "other"]) await facade.command({ verb: "group.create", name });
    for (const name of ["program", "disk"])
      await facade.command({
        verb: "resource.create",
        name,
        group: "web",
        type: "Generic Application",
        privateProperties: { CommandLine: "true" },
        possibleOwners: ["n2", "n3"],
      });
    await facade.command({ verb: "resource.depend", resource: "program", dependency: "[disk]" });
    await facade.command({ verb: "groupset.create", name: "first", groups: ["web"] });
    await facade.command({ verb: "affinity.create", name: "apart", type: "DifferentNode", groups: ["web", "other"] });
    await facade.addVolume();
    const interfaces = [{ adapter: "eth0", hardwareAddress: "", addresses: ["192.0.2.1/24"], defaultGateway: true }];
    await facade.command({ verb: "network.discover", node: "n1", interfaces });
    const asRoot = { headers: { authorization: `Bearer ${OWN}` } };
    const [network] = (await api.inject({ url: "/v1/networks", ...asRoot })).json();
    await facade.command({ verb: "network.set", network: network.id, name: "lan" });
    for (const [name, access] of [
      ["reader", "Read"],
      ["operator", "Operate"],
      ["all", "Full"],
    ]) {
      const roles = access === "Operate" ? { roles: ["other"] } : {};
      await api.inject({ method: "POST", url: "/v1/users", ...asRoot, payload: { name, access, ...roles } });
      const answer = await api.inject({ method: "POST", url: `/v1/users/${name}/token`, ...asRoot, payload: {} });
      tokens[name!] = answer.json().token;
      // Some tools take a password apart at other characters.
      assert.match(tokens[name!]!, /^[\w.~+/=:-]+$/);
    }
  });

  async function send(url: string, payload: string, token: string | null): Promise<{ status: number; text: string }> {
    const basic = Buffer.from(`whoever:${token}`).toString("base64");
    const headers: Record<string, string> = token === null ? {} : { authorization: `Basic ${basic}` };
    const answer = await api.inject({
      method: "POST",
      url,
      headers,
      payload,
      remoteAddress: `10.0.${address >> 8}.${address & 255}`,
    });
    if (answer.statusCode === 401) assert.match(String(answer.headers["www-authenticate"]), /^Basic realm=/);
    return { status: answer.statusCode, text: answer.payload };
  }

  const isRefused = (text: string): boolean => /CODE="2"|wsman:AccessDenied/.test(text);

  test("there is something to change in each class", () => {
    assert.ok(changes.length > 40, `${changes.length}`);
    assert.deepEqual(
      Object.keys(OBJECTS).filter((name) => !changes.some((one) => one.name.includes(name))),
      [],
    );
  });

  for (const url of ["/cimom", "/wsman"] as const) {
    test(`${url}: who is not known gets nothing, and a reader changes nothing`, async () => {
      const before = facade.durable();
      facade.written.splice(0);
      for (const { name, urls, isOpenToOperators } of changes) {
        address += 1;
        for (const token of [null, "wrong", OWN.slice(1), ""])
          assert.equal((await send(url, urls[url], token)).status, 401, `nobody: ${name}`);
        for (const token of [tokens["reader"]!, ...(isOpenToOperators ? [] : [tokens["operator"]!])]) {
          const { text } = await send(url, urls[url], token);
          assert.ok(isRefused(text), `${name}: ${text}`);
        }
        // An operator may do it to his own role; this is another one.
        if (isOpenToOperators) assert.ok(isRefused((await send(url, urls[url], tokens["operator"]!)).text), name);
      }
      assert.equal(facade.durable(), before);
      assert.ok(facade.written.every((line) => /^Asked: (?:reader|operator) \(10\..*Refused: /.test(line)));
    });

    test(`${url}: readers read`, async () => {
      const ClassName = className("MSCluster_ResourceGroup");
      const body = "<wsen:Enumerate><wsman:OptimizeEnumeration/></wsen:Enumerate>";
      const asked = {
        "/cimom": operation("EnumerateInstances", { ClassName }),
        "/wsman": message({ action: `${wsen}/Enumerate`, uri: `${WMI}/MSCluster_ResourceGroup`, body }),
      };
      assert.match((await send(url, asked[url], tokens["reader"]!)).text, />web</);
      assert.equal((await send(url, asked[url], null)).text.includes("web"), false);
    });
  }

  for (const url of ["/cimom", "/wsman"] as const)
    test(`${url}: who may do everything is not refused`, async () => {
      for (const { name, urls } of changes)
        assert.ok(!isRefused((await send(url, urls[url], tokens["all"]!)).text), name);
    });

  test("the record shows who changed what from where, and nothing of the protocol", async () => {
    facade.written.splice(0);
    address = 9;
    const moved = method("CreateGroup", className("MSCluster_ResourceGroup"), { GroupName: value("written") });
    await send("/cimom", moved, tokens["all"]!);
    await send("/cimom", operation("EnumerateClassNames"), tokens["all"]!);
    assert.deepEqual(facade.written, [
      "Asked: all (10.0.0.9): muster role create written",
      "Asked: all (10.0.0.9): muster role start written",
    ]);
  });

  test("a password is taken nowhere else, and pages in a browser cannot ask", async () => {
    const authorization = `Basic ${Buffer.from(`x:${OWN}`).toString("base64")}`;
    assert.equal((await api.inject({ url: "/v1/groups", headers: { authorization } })).statusCode, 401);
    const headers = { authorization, origin: "https://example.org" };
    const payload = operation("EnumerateClassNames");
    assert.equal((await api.inject({ method: "POST", url: "/cimom", headers, payload })).statusCode, 400);
  });

  test("wrong tokens are counted here too", async () => {
    address = 999;
    for (let number = 0; number < 20; number++) await send("/cimom", "", `wrong-${number}`);
    assert.equal((await send("/wsman", "", "wrong")).status, 429);
  });
});
