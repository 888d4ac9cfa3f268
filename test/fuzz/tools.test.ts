import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { createApi } from "../../src/api/server.ts";
import { parseQuery } from "../../src/cim/core/wql.ts";
import { MusterError } from "../../src/model/errors.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { readXml } from "../../src/platform/xml/reader.ts";
import { className, instance, instanceName, method, operation, property, value } from "../support/cim-requests.ts";
import { checkCimXml } from "../support/cim-rules.ts";
import * as fc from "../support/fast-check.ts";
import { invocation, message, WMI, wsen, wxf } from "../support/wsman-requests.ts";
import { checkWsManagement } from "../support/wsman-rules.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";

/**
 * Whatever management tools send, right or broken: an answer that keeps every rule of its protocol comes back, and a
 * fault of ours never.
 */

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 2_000);
const SEED = Number(process.env["SEED"] ?? 31);
const options = { numRuns: RUNS, seed: SEED };
const ROLE = "MSCluster_ResourceGroup";
const QUERY = `select Name from ${ROLE} where (State = 0 or not Name like 'w%') and Priority >= 1000`;
const uri = `${WMI}/${ROLE}`;
const selectors = { Name: "web" };
const changed = instance(ROLE, property("Description", "x") + property("Priority", "3000", "uint32"));

const inCimXml = [
  operation("EnumerateInstances", { ClassName: className(ROLE) }),
  operation("GetClass", { ClassName: className(ROLE), IncludeQualifiers: value(true) }),
  operation("Associators", { ObjectName: instanceName(ROLE, "web"), Role: value("GroupComponent") }),
  operation("ModifyInstance", {
    ModifiedInstance: `<VALUE.NAMEDINSTANCE>${instanceName(ROLE, "web")}${changed}</VALUE.NAMEDINSTANCE>`,
  }),
  operation("ExecQuery", { QueryLanguage: value("WQL"), Query: value(QUERY) }),
  method("MoveToNewNode", instanceName(ROLE, "web"), { NodeName: value("n2") }),
];
const filter = `<wsman:OptimizeEnumeration/><wsman:Filter>${QUERY.replace(">", "&gt;")}</wsman:Filter>`;
const inWsManagement = [
  message({ action: `${wsen}/Enumerate`, uri, body: `<wsen:Enumerate>${filter}</wsen:Enumerate>` }),
  message({ action: `${wxf}/Get`, uri, selectors }),
  message({ action: `${wxf}/Put`, uri, selectors, body: "<x><Description>x</Description></x>" }),
  invocation(ROLE, "MoveToNewNode", selectors, "<p:NodeName>n2</p:NodeName>"),
];

const pieces = fc.oneof(
  fc.constantFrom("<", ">", "&", '"', "/", "=", "</", "<![CDATA[", "]]>", "<!--", "<!DOCTYPE x [", "&#0;", "&x;", "\0"),
  fc.constantFrom("&lt;", "&quot;", "&amp;", "&#34;"),
  fc.constantFrom(
    "__proto__",
    "constructor",
    "MSCluster_Node",
    "MSCluster_NodeToActiveGroup",
    "VALUE",
    "NAME",
    "*",
    "",
  ),
  fc.string({ maxLength: 8 }),
);
const edits = fc.array(fc.record({ at: fc.nat(), length: fc.nat(40), piece: pieces }), { maxLength: 4 });

/** A request of which parts were replaced. */
const broken = (requests: readonly string[]): fc.Arbitrary<string> =>
  fc.tuple(fc.constantFrom(...requests), edits).map(([request, all]) =>
    all.reduce((text, { at, length, piece }) => {
      const place = at % text.length;
      return text.slice(0, place) + piece + text.slice(place + length);
    }, request),
  );

describe(`management tools, ${RUNS} times`, () => {
  let api: ApiServer;
  before(async () => {
    const facade = new FacadeOfCore();
    api = await createApi(facade, { token: "t" });
    await facade.command({ verb: "group.create", name: "web" });
  });

  async function send(url: string, payload: string): Promise<string> {
    const answer = await api.inject({ method: "POST", url, headers: { authorization: "Bearer t" }, payload });
    assert.ok(!answer.payload.includes("MUSTER_INTERNAL"), answer.payload);
    return answer.payload;
  }

  test("CIM-XML", async () => {
    const sent = fc.property(broken(inCimXml), async (text) => void checkCimXml(await send("/cimom", text)));
    await fc.assert(sent, options);
  });

  test("WS-Management", async () => {
    const sent = fc.property(
      broken(inWsManagement),
      async (text) => void checkWsManagement(await send("/wsman", text)),
    );
    await fc.assert(sent, options);
  });

  const isRefusedOrRead = (read: (text: string) => unknown) => (text: string) => {
    try {
      read(text);
    } catch (error) {
      assert.ok(error instanceof MusterError, String(error));
    }
  };

  test("XML of any kind", async () => {
    await fc.assert(fc.property(fc.oneof(fc.string(), broken(inCimXml)), isRefusedOrRead(readXml)), options);
  });

  test("queries of any kind", async () => {
    await fc.assert(fc.property(fc.oneof(fc.string(), broken([QUERY])), isRefusedOrRead(parseQuery)), options);
  });
});
