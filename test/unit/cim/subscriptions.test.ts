import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { indicationOf } from "../../../src/cim/indication.ts";
import { events } from "../../../src/core/index.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import type { XmlElement } from "../../../src/platform/xml/reader.ts";
import { AlertSender } from "../../../src/service/alerts/sender.ts";
import { selectEvents } from "../../../src/service/history/events.ts";
import { until } from "../../endtoend/support/until.ts";
import { className, instance, keyOf, operation, property } from "../../support/cim-requests.ts";
import { checkCimXml } from "../../support/cim-rules.ts";
import { FacadeOfCore } from "../api/facade.ts";

const TOKEN = "a-token";
const FILTER = "CIM_IndicationFilter";
const LISTENER = "CIM_ListenerDestinationCIMXML";
const SUBSCRIPTION = "CIM_IndicationSubscription";

/** Keys as pywbem writes them: it takes the server's name for the system. */
const keys = (of: string, name: string): Readonly<Record<string, string>> => ({
  SystemCreationClassName: "CIM_ComputerSystem",
  SystemName: "n1.example.com",
  CreationClassName: of,
  Name: name,
});
const made = (of: string, name: string, values: Readonly<Record<string, string>>): string =>
  instance(
    of,
    Object.entries({ ...keys(of, name), ...values })
      .map(([key, text]) => property(key, text))
      .join(""),
  );
const nameOf = (of: string, name: string): string => {
  const bindings = Object.entries(keys(of, name)).map(([key, text]) => keyOf(key, text));
  return `<INSTANCENAME CLASSNAME="${of}">${bindings.join("")}</INSTANCENAME>`;
};
const reference = (name: string, to: string): string =>
  `<PROPERTY.REFERENCE NAME="${name}"><VALUE.REFERENCE>${to}</VALUE.REFERENCE></PROPERTY.REFERENCE>`;
const joining = (filter: string, listener: string): string =>
  instance(
    SUBSCRIPTION,
    reference("Filter", nameOf(FILTER, filter)) + reference("Handler", nameOf(LISTENER, listener)),
  );

describe("subscriptions of management tools", () => {
  const facade = new FacadeOfCore();
  const heard: { readonly headers: IncomingMessage["headers"]; readonly body: string }[] = [];
  const listener = createServer(async (request, response) => {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    heard.push({ headers: request.headers, body: Buffer.concat(parts).toString() });
    response.end();
  });
  let api: ApiServer;
  let url = "";
  before(async () => {
    api = await createApi(facade, { token: TOKEN });
    await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
    url = `http://127.0.0.1:${(listener.address() as AddressInfo).port}/`;
  });
  after(() => listener.close());

  /** @returns what the call returns, or the text of its error */
  async function call(name: string, parameters: Readonly<Record<string, string>>): Promise<XmlElement | string> {
    const headers = { authorization: `Basic ${Buffer.from(`tool:${TOKEN}`).toString("base64")}` };
    const payload = operation(name, parameters, "root/interop");
    const { children } = checkCimXml((await api.inject({ method: "POST", url: "/cimom", headers, payload })).payload);
    const error = children.find((one) => one.name === "ERROR");
    return error === undefined ? children[0]! : error.attributes.get("DESCRIPTION")!;
  }
  const create = (NewInstance: string): Promise<XmlElement | string> => call("CreateInstance", { NewInstance });
  const list = async (of: string): Promise<readonly XmlElement[]> =>
    ((await call("EnumerateInstanceNames", { ClassName: className(of) })) as XmlElement).children;

  test("a tool specifies where it listens and for what, and can read all of it back", async () => {
    const query = "select Text, Level from MSCluster_Event where EventObjectName = 'web'";
    const filter = await create(made(FILTER, "owned:tool:1", { Query: query, QueryLanguage: "WQL" }));
    const destination = await create(made(LISTENER, "owned:tool:2", { Destination: url }));
    assert.deepEqual((filter as XmlElement).children, await list(FILTER));
    assert.deepEqual((destination as XmlElement).children, await list(LISTENER));
    const subscribed = await create(joining("owned:tool:1", "owned:tool:2"));
    assert.deepEqual((subscribed as XmlElement).children, await list(SUBSCRIPTION));
    assert.equal((await list("CIM_Namespace")).length, 4);
    assert.equal((await list("CIM_ObjectManager")).length, 1);
  });

  test("what cannot work is refused when it is written", async () => {
    const query = async (Query: string): Promise<unknown> => create(made(FILTER, "wrong", { Query }));
    assert.match(String(await query("select * from MSCluster_Node")), /Subscribing to MSCluster_Node/);
    assert.match(String(await query("select * from MSCluster_Event where Colour = 'red'")), /Colour/);
    assert.match(String(await query("all of it")), /select/);
    assert.match(String(await create(instance(FILTER, property("Name", "wrong")))), /Query/);
    assert.match(String(await create(made(LISTENER, "owned:tool:2", { Destination: url }))), /owned:tool:2/);
    assert.match(String(await create(joining("owned:tool:1", "nobody"))), /There is no CIM_Listener.*nobody/);
    const InstanceName = nameOf(FILTER, "owned:tool:1");
    assert.match(String(await call("DeleteInstance", { InstanceName })), /subscription needs/);
    assert.equal((await list(FILTER)).length, 1);
  });

  test("it hears each event that its query picks, one in a message", async () => {
    const sender = new AlertSender({
      guard: (action) => void action(),
      self: () => ({ id: 1, name: "n1" }),
      cluster: "test",
      state: () => facade.state(),
      isActive: () => true,
      // The clock of this cluster stands in the year 1970.
      known: async ({ level, limit }) => selectEvents(events(facade.state()), { level, limit }),
      command: async (command) => facade.command(command),
      rpc: { askOthers: async () => [] },
      indicationOf,
    });
    facade.history.events.listen((event) => sender.onEvent(event));
    for (const name of ["other", "web"]) await facade.command({ verb: "group.create", name });
    await until("it to be told", () => heard.length > 0);
    await sender.stop();
    const [{ headers, body }] = heard as [(typeof heard)[0]];
    assert.equal(headers["cimexportmethod"], "ExportIndication");
    assert.equal(Number(headers["content-length"]), Buffer.byteLength(body));
    assert.match(body, /<INSTANCE CLASSNAME="MSCluster_Event"><PROPERTY NAME="Level".*Role 'web' was created/);
    assert.equal(heard.filter((one) => /other|EventNode/.test(one.body)).length, 0);
  });

  test("when the subscription is gone, the rest can go, too", async () => {
    const bindings = [
      ["Handler", nameOf(LISTENER, "owned:tool:2")],
      ["Filter", nameOf(FILTER, "owned:tool:1")],
    ].map(([name, to]) => `<KEYBINDING NAME="${name}"><VALUE.REFERENCE>${to}</VALUE.REFERENCE></KEYBINDING>`);
    const subscription = `<INSTANCENAME CLASSNAME="${SUBSCRIPTION}">${bindings.join("")}</INSTANCENAME>`;
    for (const InstanceName of [subscription, nameOf(FILTER, "owned:tool:1"), nameOf(LISTENER, "owned:tool:2")])
      assert.equal(await call("DeleteInstance", { InstanceName }), undefined);
    assert.equal((await list(SUBSCRIPTION)).length + (await list(FILTER)).length + (await list(LISTENER)).length, 0);
    assert.equal(facade.state().tables.alerts.size, 0);
  });
});
