import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { child } from "../../../src/platform/xml/reader.ts";
import type { XmlElement } from "../../../src/platform/xml/reader.ts";
import { invocation, message, WMI, wse, wsen, wxf } from "../../support/wsman-requests.ts";
import type { Sent } from "../../support/wsman-requests.ts";
import { checkWsManagement } from "../../support/wsman-rules.ts";
import { FacadeOfCore } from "../api/facade.ts";

const TOKEN = "a-token";
const ROLE = "MSCluster_ResourceGroup";
const ROLES = 250;

describe("WS-Management", () => {
  let api: ApiServer;
  let facade: FacadeOfCore;
  before(async () => {
    facade = new FacadeOfCore();
    api = await createApi(facade, { token: TOKEN });
    for (let number = 0; number < ROLES; number++)
      await facade.command({ verb: "group.create", name: `role-${String(number).padStart(3, "0")}` });
    await facade.command({
      verb: "resource.create",
      name: "program",
      group: "role-000",
      type: "Generic Application",
      privateProperties: { CommandLine: "/srv/p <1>" },
    });
    await facade.command({ verb: "group.online", group: "role-000" });
  });

  async function send(payload: string): Promise<{ readonly status: number; readonly text: string }> {
    const headers = { authorization: `Basic ${Buffer.from(`admin:${TOKEN}`).toString("base64")}` };
    const answer = await api.inject({ method: "POST", url: "/wsman", headers, payload });
    // One client throws an answer away that has no length.
    assert.equal(Number(answer.headers["content-length"]), Buffer.byteLength(answer.payload));
    assert.notEqual(answer.headers["connection"], "close");
    return { status: answer.statusCode, text: answer.payload };
  }

  async function post(payload: string): Promise<XmlElement | null> {
    const { status, text } = await send(payload);
    assert.equal(status, 200, text);
    return checkWsManagement(text);
  }

  async function faultOf(payload: string): Promise<string> {
    const { status, text } = await send(payload);
    assert.equal(checkWsManagement(text)?.name, "Fault");
    const [codes, reason] = [
      /<s:Value>(.*?)<\/s:Value>/.exec(text)?.[1],
      /<s:Text[^>]*>(.*?)<\/s:Text>/.exec(text)?.[1],
    ];
    assert.equal(status, codes === "s:Sender" ? 400 : 500);
    return `${/<s:Subcode><s:Value>(.*?)<\/s:Value>/.exec(text)?.[1] ?? codes}: ${reason}`;
  }

  const enumerating = (inside: string, more: Partial<Sent> = {}): string =>
    message({
      action: `${wsen}/Enumerate`,
      uri: `${WMI}/${ROLE}`,
      body: `<wsen:Enumerate>${inside}</wsen:Enumerate>`,
      ...more,
    });
  const pulling = (context: string, inside = ""): string => {
    const body = `<wsen:Pull><wsen:EnumerationContext>${context}</wsen:EnumerationContext>${inside}</wsen:Pull>`;
    return message({ action: `${wsen}/Pull`, uri: `${WMI}/${ROLE}`, body });
  };
  const OPTIMIZED = "<wsman:OptimizeEnumeration/>";
  const WHERE = `<wsman:Filter Dialect="x">select Name, State from ${ROLE} where Name = 'ROLE-000'</wsman:Filter>`;

  const contextIn = (page: XmlElement): string => child(page, "EnumerationContext")?.text ?? "";
  const itemsIn = (page: XmlElement): readonly XmlElement[] => child(page, "Items")!.children;

  test("a list comes in pages, and its end with the last objects", async () => {
    for (const [size, requests] of [
      ["<wsman:MaxElements>100</wsman:MaxElements>", 3],
      ["<wsen:MaxElements>125</wsen:MaxElements>", 2],
      ["", 3],
    ] as const) {
      let page = (await post(enumerating(OPTIMIZED + size)))!;
      const pages = [page];
      while (contextIn(page) !== "") {
        assert.equal(child(page, "EndOfSequence"), undefined);
        pages.push((page = (await post(pulling(contextIn(page), size)))!));
      }
      assert.ok(child(page, "EndOfSequence") !== undefined && itemsIn(page).length > 0, "the end has objects");
      assert.equal(pages.length, requests, size);
      assert.equal(pages.flatMap(itemsIn).length, ROLES);
    }
  });

  test("a list that is not asked for in one go begins with the second request", async () => {
    const begun = (await post(enumerating(WHERE)))!;
    assert.equal(child(begun, "Items"), undefined);
    const page = (await post(pulling(contextIn(begun))))!;
    assert.deepEqual([itemsIn(page).length, contextIn(page)], [1, ""]);
    assert.match(
      await faultOf(pulling(contextIn(begun))),
      /wsen:InvalidEnumerationContext: This enumeration is complete/,
    );
    const none = (await post(enumerating(OPTIMIZED + WHERE.replace("ROLE-000", "x"))))!;
    assert.deepEqual(
      [itemsIn(none).length, contextIn(none), child(none, "EndOfSequence")?.name],
      [0, "", "EndOfSequence"],
    );
  });

  test("an answer is no longer than the client takes", async () => {
    const header = "<wsman:MaxEnvelopeSize>20000</wsman:MaxEnvelopeSize>";
    const { text } = await send(enumerating(`${OPTIMIZED}<wsman:MaxElements>200</wsman:MaxElements>`, { header }));
    assert.ok(text.length <= 20_000 && text.length > 10_000, `${text.length}`);
  });

  test("objects come with their addresses, which work as they are", async () => {
    const uri = `http://schemas.dell.com/wbem/wscim/1/cim-schema/2/${ROLE}`;
    const mode = "<wsman:EnumerationMode>EnumerateObjectAndEPR</wsman:EnumerationMode>";
    const { text } = await send(enumerating(OPTIMIZED + mode + WHERE, { uri }));
    checkWsManagement(text);
    const set = /<wsman:SelectorSet>.*?<\/wsman:SelectorSet>/.exec(text)![0];
    assert.match(set, /__cimnamespace">root\/MSCluster/);
    const asked = message({ action: `${wxf}/Get`, uri }).replace("<wsman:SelectorSet></wsman:SelectorSet>", () => set);
    assert.equal(child((await post(asked))!, "Name")?.text, "role-000");
  });

  const selectors = { Name: "role-000" };
  const object = `${WMI}/${ROLE}`;
  const read = async (name: string): Promise<string | undefined> =>
    child((await post(message({ action: `${wxf}/Get`, uri: object, selectors })))!, name)?.text;
  const putting = (inside: string, fragment = ""): string => {
    const header = fragment && `<wsman:FragmentTransfer s:mustUnderstand="true">${fragment}</wsman:FragmentTransfer>`;
    const body = fragment
      ? `<wsman:XmlFragment>${inside}</wsman:XmlFragment>`
      : `<p:${ROLE} xmlns:p="${object}">${inside}</p:${ROLE}>`;
    return message({ action: `${wxf}/Put`, uri: object, selectors, header, body });
  };

  test("what is left out stays as it is, and what is nil is cleared", async () => {
    await post(putting("<p:Description>for people</p:Description><p:Priority>3000</p:Priority>"));
    await post(putting("<Priority>1000</Priority>", "Priority"));
    assert.deepEqual([await read("Description"), await read("Priority")], ["for people", "1000"]);
    assert.match(await faultOf(putting("<p:Description></p:Description>")), /Description is empty/);
    for (const [fragment, shown] of [
      ["Priority", "<p:Priority>1000</p:Priority>"],
      ["Priority/text()", "1000"],
    ]) {
      const header = `<wsman:FragmentTransfer>${fragment}</wsman:FragmentTransfer>`;
      const { text } = await send(message({ action: `${wxf}/Get`, uri: object, selectors, header }));
      assert.ok(text.includes(`<wsman:XmlFragment>${shown}</wsman:XmlFragment>`), text);
    }
    await post(putting('<p:Description xsi:nil="true"/><p:Priority xsi:nil="true"/>'));
    assert.deepEqual([await read("Description"), await read("Priority")], ["", "2000"]);
  });

  test("a whole object that is sent back is no change", async () => {
    const uri = `${WMI}/MSCluster_Resource`;
    const one = { uri, selectors: { Name: "program" } };
    const { text } = await send(message({ action: `${wxf}/Get`, ...one }));
    const body = /<s:Body>(.*)<\/s:Body>/.exec(text)![1]!.replace("<p:MSCluster_Resource", `$& xmlns:p="${uri}"`);
    facade.written.splice(0);
    await post(message({ action: `${wxf}/Put`, ...one, body }));
    assert.deepEqual(facade.written, []);
    await post(message({ action: `${wxf}/Put`, ...one, body: body.replace("/srv/p ", "/srv/q ") }));
    assert.deepEqual(facade.written, ["Asked: root (127.0.0.1): muster resource set program 'CommandLine=/srv/q <1>'"]);
  });

  test("methods, new objects and their end", async () => {
    const moved = await post(invocation(ROLE, "MoveToNewNode", selectors, "<p:NodeName>n2</p:NodeName>"));
    assert.deepEqual(
      moved?.children.map(({ text }) => text),
      ["n2", "0"],
    );
    const made = message({ action: `${wxf}/Create`, uri: object, body: "<x><Name>fax</Name></x>" });
    assert.equal((await post(made))?.name, "ResourceCreated");
    assert.match(await faultOf(made), /wsman:AlreadyExists/);
    const gone = message({ action: `${wxf}/Delete`, uri: object, selectors: { Name: "fax" } });
    assert.equal(await post(gone), null);
    assert.match(await faultOf(gone), /wsa:DestinationUnreachable: There is no role/);
  });

  test("associations, over the address of an object", async () => {
    const asked = (what: string): string => {
      const selector = '<wsman:SelectorSet><wsman:Selector Name="Name">role-000</wsman:Selector></wsman:SelectorSet>';
      const uri = `<wsman:ResourceURI>${object}</wsman:ResourceURI>`;
      const inside = `<wsa:ReferenceParameters>${uri}${selector}</wsa:ReferenceParameters>`;
      const filter = `<b:${what} xmlns:b="x"><b:Object>${inside}</b:Object></b:${what}>`;
      return enumerating(`${OPTIMIZED}<wsman:Filter Dialect="associationFilter">${filter}</wsman:Filter>`, {
        uri: `${WMI}/*`,
      });
    };
    const names = itemsIn((await post(asked("AssociatedInstances")))!).map(({ name }) => name);
    assert.deepEqual(names.sort(), ["MSCluster_Cluster", "MSCluster_Node", "MSCluster_Resource"]);
    assert.equal(itemsIn((await post(asked("AssociationInstances")))!).length, 3);
  });

  test("who asks for what is not here gets a sentence", async () => {
    const shell = "http://schemas.microsoft.com/wbem/wsman/1/windows/shell/cmd";
    assert.match(
      await faultOf(message({ action: `${wxf}/Create`, uri: shell })),
      /A remote shell is not possible here/,
    );
    assert.match(await faultOf(message({ action: `${wxf}/Get`, uri: object })), /Name is empty/);
    assert.match(await faultOf(message({ action: `${wxf}/Get`, uri: `${WMI}/Nothing` })), /wsa:Dest.*no class/);
    assert.match(await faultOf(invocation(ROLE, "Explode", selectors, "")), /wsa:ActionNotSupported/);
    assert.match(await faultOf("no XML"), /XML/);
    for (const written of ["s:mustUnderstand", "mustUnderstand"]) {
      const header = `<wsa:Colour ${written}="true">red</wsa:Colour>`;
      assert.match(
        await faultOf(message({ action: `${wxf}/Get`, uri: object, header })),
        /s:MustUnderstand: .*'Colour'/,
      );
    }
  });

  test("who subscribes pulls what happens from then on", async () => {
    const uri = `${WMI}/MSCluster_Event`;
    const subscribing = (mode: string): string => {
      const query = "select Text from MSCluster_Event where EventGroup = 'followed'";
      const inside = `<wse:Delivery Mode="http://x/${mode}"/><wsman:Filter>${query}</wsman:Filter>`;
      const body = `<wse:Subscribe>${inside}</wse:Subscribe>`;
      return message({ action: `${wse}/Subscribe`, uri, body });
    };
    assert.match(await faultOf(subscribing("Push")), /Delivery by 'http:\/\/x\/Push' is not possible/);
    const id = contextIn((await post(subscribing("Pull")))!);
    const pulling = (maxTime: string): string => {
      const inside = `<wsen:EnumerationContext>${id}</wsen:EnumerationContext><wsen:MaxTime>${maxTime}</wsen:MaxTime>`;
      return message({ action: `${wsen}/Pull`, uri, body: `<wsen:Pull>${inside}</wsen:Pull>` });
    };
    assert.match(await faultOf(pulling("PT0S")), /wsman:TimedOut: Nothing happened within 0 s/);
    const waiting = post(pulling("PT60.000S"));
    for (const name of ["followed", "ignored"]) {
      await facade.command({ verb: "group.create", name });
      await facade.command({ verb: "group.online", group: name });
    }
    const page = (await waiting)!;
    assert.ok(itemsIn(page).length > 0);
    for (const item of itemsIn(page)) assert.match(child(item, "Text")!.text, /followed/);
    assert.match(await faultOf(pulling("PT0S")), /Nothing happened/, "each is told once");
    const header = `<wse:Identifier>${id}</wse:Identifier>`;
    await post(message({ action: `${wse}/Unsubscribe`, uri, header }));
    assert.match(await faultOf(pulling("PT0S")), /wsen:InvalidEnumerationContext/);
  });

  test("an answer names the message it answers, however that was written", async () => {
    for (const id of ["1", "uuid:7", "c0ffee"]) {
      const { text } = await send(message({ action: `${wxf}/Get`, uri: object, selectors, id }));
      assert.ok(text.includes(`<wsa:RelatesTo>${id}</wsa:RelatesTo>`));
    }
  });
});
