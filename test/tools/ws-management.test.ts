import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { WSManMessageCreator } from "@device-management-toolkit/wsman-messages/WSMan.js";
import { child, readXml } from "../../src/platform/xml/reader.ts";
import { invocation, message, wse, wsen, wxf } from "../support/wsman-requests.ts";
import { ClusterForTools } from "./cluster.ts";
import type { Ran } from "./cluster.ts";

const ROLE = "MSCluster_ResourceGroup";
const PYTHON = "/usr/bin/python3";
const URI = "http://schemas.microsoft.com/wbem/wsman/1/wmi/root/mscluster";
/** Its types know the classes of AMT only. */
interface Creator {
  readonly createCommonBody: { Enumerate(): string; Pull(context: string): string };
  createHeader(action: string, of: string, selector?: { readonly name: string; readonly value: string }): string;
  createBody(method: string, of: string, data: readonly object[]): string;
  createXml(header: string, body: string): string;
}
const FILTER = `select * from ${ROLE} where Name='web'`;

/** What docs/how-to/management-tools.md shows, with the real clients. */
describe("clients of WS-Management", () => {
  const cluster = new ClusterForTools();
  before(() => cluster.start());
  after(() => cluster.stop());

  async function wsl(program: string, ...args: string[]): Promise<string> {
    const settings = { WSENDPOINT: `127.0.0.1:${cluster.port}`, WSUSER: "ada", WSPASS: cluster.token, WSDONTASK: "y" };
    const { out, error } = await cluster.run(program, args, { ...settings, KEEPHISTORY: "0" });
    assert.equal(error, "");
    return out;
  }

  test("wsl lists, reads, changes and moves", async () => {
    assert.match(await wsl("wslid", "check"), /Muster/);
    assert.equal((await wsl("wslenum", "MSCluster_Node")).match(/<p:Name>n\d</g)?.length, 3);
    assert.match(await wsl("wslget", ROLE, "Name=web"), /<p:OwnerNode>n\d</);
    await wsl("wslput", ROLE, "-fragment", "Description=made by wsl", "-filter", FILTER);
    assert.match(await wsl("wslget", ROLE, "Name=web"), /<p:Description>made by wsl</);
    await wsl("wslput", ROLE, "Priority=3000", "-filter", FILTER);
    assert.match(await wsl("wslget", ROLE, "Name=web"), /<p:Description>made by wsl<[^]*<p:Priority>3000</);
    assert.match(await wsl("wslinvoke", ROLE, "MoveToNewNode", "NodeName=n2", "-filter", FILTER), /NodeName>n2</);
    assert.match(await wsl("wslenum", "MSCluster_Nothing"), /There is no class/);
  });

  function python(...lines: string[]): Promise<Ran> {
    const settings = { TOKEN: cluster.token, PORT: String(cluster.port), PYTHONWARNINGS: "ignore" };
    const trust = { REQUESTS_CA_BUNDLE: cluster.authority };
    return cluster.run(PYTHON, ["-c", lines.join("\n")], { ...settings, ...trust });
  }

  test("python3-dracclient lists 250 roles in three requests, makes one, moves it and deletes it", async () => {
    for (let number = 0; number < 249; number++)
      await cluster.facade.command({ verb: "group.create", name: `role-${number}` });
    const { out, error } = await python(
      "import os",
      "from dracclient.wsman import Client",
      'client = Client("127.0.0.1", "ada", os.environ["TOKEN"], port=os.environ["PORT"])',
      "sent = []",
      "send = client._do_request",
      "client._do_request = lambda payload: (sent.append(1), send(payload))[1]",
      `uri = "${URI}/${ROLE}"`,
      `names = lambda answer: [name.text for name in answer.iter("{%s}Name" % uri)]`,
      "print(len(names(client.enumerate(uri))), len(sent))",
      'client.invoke(uri, "CreateGroup", {}, {"GroupName": "fax"})',
      'client.invoke(uri, "MoveToNewNode", {"Name": "fax"}, {"NodeName": "n3"})',
      `query = "select Name from ${ROLE} where OwnerNode = 'n3' and Name like 'f%'"`,
      'print(names(client.enumerate(uri, filter_query=query, filter_dialect="wql")))',
      'client.invoke(uri, "DestroyGroup", {"Name": "fax"}, {})',
      'print(names(client.enumerate(uri, filter_query=query, filter_dialect="wql")))',
    );
    assert.deepEqual([out.split("\n"), error], [["250 3", "['fax']", "[]", ""], ""]);
  });

  test("python3-winrm asks for a shell, and gets the answer that there is none", async () => {
    const { out, error } = await python(
      "import os, winrm",
      'url = "https://127.0.0.1:%s/wsman" % os.environ["PORT"]',
      'session = winrm.Session(url, auth=("ada", os.environ["TOKEN"]), transport="ssl")',
      "try:",
      '  session.run_cmd("dir")',
      "except Exception as problem:",
      "  print(problem)",
    );
    assert.match(out, /A remote shell is not possible here. This is a cluster/, error);
  });

  test("curl sends in pieces, and waits until it may", async () => {
    const asked = message({ action: `${wxf}/Get`, uri: `${URI}/${ROLE}`, selectors: { Name: "web" } });
    const headers = ["Transfer-Encoding: chunked", "Expect: 100-continue"].flatMap((one) => ["--header", one]);
    const password = ["--user", `ada:${cluster.token}`, "--cacert", cluster.authority];
    const url = `https://127.0.0.1:${cluster.port}/wsman`;
    const { out } = await cluster.run("curl", ["--silent", ...password, ...headers, "--data-binary", asked, url]);
    assert.match(out, /<p:Name>web</);
  });

  test("the transport of python3-winrm follows what happens", async () => {
    const uri = `${URI}/MSCluster_Event`;
    const delivery = '<wse:Delivery Mode="http://schemas.dmtf.org/wbem/wsman/1/wsman/Pull"/>';
    const subscribing = { action: `${wse}/Subscribe`, uri, body: `<wse:Subscribe>${delivery}</wse:Subscribe>` };
    const pull = "<wsen:Pull><wsen:EnumerationContext>CONTEXT</wsen:EnumerationContext></wsen:Pull>";
    const { out, error } = await python(
      "import os, re",
      "from winrm.protocol import Protocol",
      'url = "https://127.0.0.1:%s/wsman" % os.environ["PORT"]',
      'transport = Protocol(url, transport="ssl", username="ada", password=os.environ["TOKEN"]).transport',
      "send = lambda text: transport.send_message(text).decode()",
      `subscribed = send(${JSON.stringify(message(subscribing))})`,
      'context = re.search("EnumerationContext>(.*?)<", subscribed).group(1)',
      `send(${JSON.stringify(invocation(ROLE, "MoveToNewNode", { Name: "web" }, ""))})`,
      `pulling = ${JSON.stringify(message({ action: `${wsen}/Pull`, uri, body: pull }))}`,
      'print(re.findall("<p:Text>(.*?)<", send(pulling.replace("CONTEXT", context))))',
    );
    assert.match(out, /Role 'web' .*n\d/, error);
  });

  test("@device-management-toolkit/wsman-messages: what AMT tools write", async () => {
    const creator = new WSManMessageCreator(`${URI}/`) as unknown as Creator;
    const send = async (message: string): Promise<ReturnType<typeof readXml>> => {
      const password = ["--user", `ada:${cluster.token}`, "--cacert", cluster.authority];
      const url = `https://127.0.0.1:${cluster.port}/wsman`;
      const { out } = await cluster.run("curl", ["--silent", ...password, "--data-binary", message, url]);
      return child(readXml(out), "Body")!.children[0]!;
    };
    const { Enumerate, Pull } = creator.createCommonBody;
    const enumerate = creator.createHeader(
      "http://schemas.xmlsoap.org/ws/2004/09/enumeration/Enumerate",
      "MSCluster_Node",
    );
    const context = child(await send(creator.createXml(enumerate, Enumerate())), "EnumerationContext")!.text;
    const pull = creator.createHeader("http://schemas.xmlsoap.org/ws/2004/09/enumeration/Pull", "MSCluster_Node");
    assert.equal(child(await send(creator.createXml(pull, Pull(context))), "Items")!.children.length, 3);
    const selector = { name: "Name", value: "web" };
    const put = creator.createHeader("http://schemas.xmlsoap.org/ws/2004/09/transfer/Put", ROLE, selector);
    const changed = await send(creator.createXml(put, creator.createBody(ROLE, ROLE, [{ Description: "R&D" }])));
    assert.equal(child(changed, "Description")?.text, "R&D");
  });
});
