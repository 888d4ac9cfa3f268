import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { ClusterForTools } from "./cluster.ts";

const ROLE = "MSCluster_ResourceGroup";
const FAILED = 16;

/** What docs/how-to/management-tools.md shows, with the real client. */
describe("wbemcli", () => {
  const cluster = new ClusterForTools();
  before(() => cluster.start());
  after(() => cluster.stop());

  function call(operation: string, path: string, ...args: string[]) {
    const namespace = path.startsWith("CIM_") ? "root/interop" : "root/MSCluster";
    const url = `https://ada:${cluster.token}@127.0.0.1:${cluster.port}/${namespace}:${path}`;
    return cluster.run("wbemcli", ["-nl", "-cacert", cluster.authority, operation, url, ...args]);
  }

  async function works(operation: string, path: string, ...args: string[]): Promise<string> {
    const { code, out, error } = await call(operation, path, ...args);
    assert.equal(code, 0, `${operation} ${path}: ${error}`);
    return out;
  }

  async function fails(operation: string, path: string, ...args: string[]): Promise<string> {
    const { code, out, error } = await call(operation, path, ...args);
    assert.equal(code, FAILED, `${operation} ${path}: ${out}`);
    return error;
  }

  test("a day's work: list, read, change, move, make and delete", async () => {
    assert.match(await works("ein", "MSCluster_Node"), /Name="n1"\n.*Name="n2"\n.*Name="n3"/);
    assert.match(await works("ei", ROLE), /-State=0[^]*-OwnerNode="n\d"/);
    await works(
      "mi",
      `${ROLE}.Name="web"`,
      'Description="made by &lt;Ada&gt;, R&D",Priority=3000'.replace(",", "&#44;"),
    );
    const read = await works("gi", `${ROLE}.Name="web"`, "Description,Priority");
    assert.match(read, /-Description="made by <Ada>, R&D"\n-Priority=3000/);
    assert.match(await works("cm", `${ROLE}.Name="web"`, 'MoveToNewNode.NodeName="n2",TimeOut=9'), /NodeName.*n2/);
    assert.match(await works("gi", `${ROLE}.Name="web"`, "OwnerNode"), /n2/);
    await works("cm", ROLE, 'CreateGroup.GroupName="shop"');
    const program = 'ResourceType="Generic Application",PrivateProperties="CommandLine=/srv/shop --port 80"';
    await works("cm", "MSCluster_Resource", `CreateResource.Group="shop",ResourceName="shop program",${program}`);
    await works("cm", `${ROLE}.Name="shop"`, "BringOnline.TimeOut=9");
    assert.match(await works("gi", `${ROLE}.Name="shop"`, "State"), /-State=0/);
    assert.match(await works("ain", `${ROLE}.Name="shop"`), /MSCluster_Resource\.Name="shop program"/);
    await works("cm", `${ROLE}.Name="shop"`, "DestroyGroup");
    assert.match(await fails("gi", `${ROLE}.Name="shop"`), /\(6\) CIM_ERR_NOT_FOUND: There is no role named 'shop'/);
    assert.deepEqual(cluster.facade.written.slice(1, 4), [
      "Asked: ada (127.0.0.1): muster role move web --to n2",
      "Asked: ada (127.0.0.1): muster role create shop",
      "Asked: ada (127.0.0.1): muster role start shop",
    ]);
  });

  test("every other operation", async () => {
    const path = `${ROLE}.Name="web"`;
    assert.equal(
      (await works("ecn", "")).trim().split("\n").length,
      (await works("ec", "")).match(/^\d.*:MS/gm)!.length,
    );
    for (const one of ["gc", "gcd"]) assert.match(await works(one, ROLE), /OwnerNode/);
    await works("sp", path, 'Description="x"');
    assert.equal((await works("gp", path, "Description")).trim(), "x");
    for (const one of ["ai", "ri", "rin"]) assert.match(await works(one, path), /web/);
    assert.match(await works("ci", `${ROLE}.Name="fax"`, 'Name="fax"'), /fax/);
    await works("di", `${ROLE}.Name="fax"`);
    await fails("di", `${ROLE}.Name="fax"`);
  });

  test("names of digits work as it prints them, and typed without quotes", async () => {
    await cluster.makeRole("42");
    for (const name of ["42", '"42"']) assert.match(await works("gi", `${ROLE}.Name=${name}`, "Name"), /42/);
    await cluster.makeRole("my role");
    await works("gi", `${ROLE}.Name="my role"`);
  });

  test("what it loses on the way is refused with a sentence that helps", async () => {
    assert.match(await fails("cm", ROLE, 'CreateGroup.GroupName="web, blue"'), /GroupName is empty.*&#44;/);
    await works("mi", `${ROLE}.Name="web"`, 'Description="x"');
    assert.match(await fails("mi", `${ROLE}.Name="web"`, 'Description="a, b"'), /Description is empty.*&#44;/);
    assert.match(await fails("mi", `${ROLE}.Name="web"`, 'Description="<b>"'), /XML.*&lt;/);
    assert.match(await fails("mi", `${ROLE}.Name="web"`, "Priority=abc"), /\(4\).*Priority: "abc"/);
    assert.match(await fails("cm", `${ROLE}.Name="web"`, 'Rename.name="x"'), /newName is missing/);
    // It sends no argument that the method does not know, so the answer shows which node it was.
    assert.match(await works("cm", `${ROLE}.Name="web"`, 'MoveToNewNode.Node="n2"'), /NodeName.*n\d/);
  });

  test("it subscribes a listener to events, as docs/reference/management-tools.md shows", async () => {
    const keys = (of: string, name: string): string =>
      `SystemCreationClassName="x",SystemName="x",CreationClassName="${of}",Name="${name}"`;
    const objects = [
      ["CIM_IndicationFilter", "errors", `Query="select * from MSCluster_Event where Level = 'error'"`],
      ["CIM_ListenerDestinationCIMXML", "console", 'Destination="http://console.example.com:5990/"'],
    ] as const;
    const paths = objects.map(([of, name]) => `${of}.${keys(of, name)}`);
    for (const [at, [of, name, value]] of objects.entries())
      await works("ci", paths[at]!, `${keys(of, name)},${value}`);
    const both = `Filter=root/interop:${paths[0]},Handler=root/interop:${paths[1]}`;
    await works("ci", `CIM_IndicationSubscription.${both}`, both);
    assert.match(await works("ein", "CIM_IndicationSubscription"), /Filter=.*"errors",Handler=.*"console"/);
    assert.equal(cluster.facade.state().tables.alerts.size, 1);
    assert.match(await fails("di", paths[0]!), /Delete the CIM_IndicationSubscription first/);
    for (const path of [`CIM_IndicationSubscription.${both}`, ...paths]) await works("di", path);
  });

  test("a client without a token, or with a wrong certificate, gets an error that names the cause", async () => {
    const without = ["ein", `https://127.0.0.1:${cluster.port}/root/MSCluster:${ROLE}`];
    assert.match((await cluster.run("wbemcli", ["-noverify", ...without])).error, /Username\/password required/);
    assert.match((await cluster.run("wbemcli", without)).error, /certificate/);
  });
});
