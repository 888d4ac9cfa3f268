import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { createServer } from "node:https";
import type { Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Cluster } from "../../src/automation/index.ts";
import { MusterError } from "../../src/model/errors.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { certify, createAuthority, createRequest } from "../../src/platform/security/certificates.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** The same steps in both languages, against a cluster on another machine: with TLS, a token and a fingerprint. */

interface Office {
  readonly api: ApiServer;
  readonly server: Server;
  readonly url: string;
  readonly fingerprint: string;
  readonly authority: string;
  /** Requests that came, with or without a token. */
  readonly asked: (string | undefined)[];
}

async function openSecureOffice(): Promise<Office> {
  const { api } = await openOffice();
  const authority = await createAuthority("c1");
  const { key, request } = await createRequest("n1");
  const cert = await certify(authority, "c1", request, "n1", []);
  const asked: (string | undefined)[] = [];
  const server = createServer({ key, cert: `${cert.trim()}\n${authority.certificate}` }, (incoming, response) => {
    asked.push(incoming.headers.authorization);
    api.routing(incoming, response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    api,
    server,
    asked,
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fingerprint: new X509Certificate(authority.certificate).fingerprint256,
    authority: authority.certificate,
  };
}

const OTHER = "00".repeat(32);

/** What both find. */
const FOUND = {
  first: "db",
  counts: [2, 1, 3],
  has: "web",
  stranger: "MUSTER_INVALID_ARGUMENT",
  owners: ["n1", "n2"],
  everybody: 3,
  after: ["n2", "n3"],
  type: "Generic Application",
  interfaces: ["n2 - eth0"],
  network: ["192.0.2.0/24"],
  refused: "FailoverThreshold",
  kept: 2000,
  readOnly: "MUSTER_INVALID_ARGUMENT",
  failed: "MUSTER_INVALID_ARGUMENT",
  renamed: "shop",
  left: ["shop"],
};

const PYTHON = `
import json, os, muster

def code(action):
    try:
        action()
    except muster.MusterError as error:
        return error.code

url, fingerprint, authority = os.environ["URL"], os.environ["FINGERPRINT"], os.environ["AUTHORITY"]
assert code(lambda: muster.Cluster.Open(url, token="${TOKEN}", fingerprint="${OTHER}")) == "MUSTER_OTHER_CLUSTER"
muster.Cluster.Open(url, token="${TOKEN}", authority=authority)
cluster = muster.Cluster.Open(url, token="${TOKEN}", fingerprint=fingerprint)
groups, web = cluster.ResourceGroups, cluster.ResourceGroups["WEB"]
found = {"first": groups[0].Name, "counts": [len(groups), web.Resources.Count, len(cluster.Nodes)]}
site = web.Resources["Site"]
found["has"] = site.Group.Name
found["stranger"] = code(lambda: web.Resources["other"])
web.PreferredOwnerNodes.InsertItem(cluster.Nodes["n2"], 0)
web.PreferredOwnerNodes.InsertItem("n1", 0)
found["owners"] = [node.Name for node in web.PreferredOwnerNodes]
found["everybody"] = len(site.PossibleOwnerNodes)
site.PossibleOwnerNodes.RemoveItem("n1")
found["after"] = [node.Name for node in site.PossibleOwnerNodes]
found["type"] = site.Type.Resources[0].TypeName
found["interfaces"] = [one.Name for one in cluster.Nodes["n2"].NetInterfaces]
found["network"] = cluster.NetInterfaces[0].Network._read("prefixes")
properties = web.CommonProperties
properties["Priority"], properties["FailoverThreshold"] = 3000, -5
try:
    properties.SaveChanges()
except muster.MusterError as error:
    found["refused"] = error.field
found["kept"] = web.CommonProperties["Priority"]
found["readOnly"] = code(lambda: cluster.Networks.CreateItem("new"))
found["failed"] = code(lambda: cluster.Run("role fly", group="web"))
web.Offline()
web.Name = "shop"
found["renamed"] = web.Name
cluster.ResourceGroups.DeleteItem("db")
found["left"] = [group.Name for group in cluster.ResourceGroups]
print(json.dumps(found))
`;

async function code(action: () => Promise<unknown>): Promise<string | undefined> {
  return action().then(
    () => undefined,
    (error: unknown) => MusterError.from(error).code,
  );
}

async function names(items: AsyncIterable<{ readonly Name: Promise<string> }>): Promise<string[]> {
  const found: string[] = [];
  for await (const item of items) found.push(await item.Name);
  return found;
}

async function inJavaScript({ url, fingerprint, authority }: Office): Promise<object> {
  const token = TOKEN;
  assert.equal(await code(() => Cluster.Open(url, { token, fingerprint: OTHER })), "MUSTER_OTHER_CLUSTER");
  await Cluster.Open(url, { token, authority });
  const cluster = await Cluster.Open(url, { token, fingerprint });
  const [groups, web] = [cluster.ResourceGroups, cluster.ResourceGroups["WEB"]!];
  const site = web.Resources["Site"]!;
  const before = {
    first: await groups["0"]!.Name,
    counts: [await groups.Count, await web.Resources.Count, await cluster.Nodes.Count],
    has: await (await site.Group).Name,
    stranger: await code(() => web.Resources["other"]!.Name),
  };
  await web.PreferredOwnerNodes.InsertItem(cluster.Nodes["n2"]!, 0);
  await web.PreferredOwnerNodes.InsertItem("n1", 0);
  const owners = await names(web.PreferredOwnerNodes);
  const everybody = await site.PossibleOwnerNodes.Count;
  await site.PossibleOwnerNodes.RemoveItem("n1");
  const properties = await web.CommonProperties;
  properties.set("Priority", 3_000).set("FailoverThreshold", -5);
  const refused = await properties.SaveChanges().then(
    () => undefined,
    (error: unknown) => MusterError.from(error).details["field"],
  );
  const { prefixes } = await cluster.Ask("network show", await (await cluster.NetInterfaces["0"]!.Network).Name);
  const then = {
    owners,
    everybody,
    after: await names(site.PossibleOwnerNodes),
    type: await (await site.Type).Resources["0"]!.TypeName,
    interfaces: await names(cluster.Nodes["n2"]!.NetInterfaces),
    network: prefixes,
    refused,
    kept: (await web.CommonProperties).get("Priority"),
    readOnly: await code(() => (cluster.Networks as unknown as typeof groups).CreateItem("new")),
    failed: await code(() => cluster.Run("role fly" as "role stop", { group: "web" })),
  };
  await web.Offline();
  await web.SetName("shop");
  const renamed = await web.Name;
  await cluster.ResourceGroups.DeleteItem("db");
  return { ...before, ...then, renamed, left: await names(cluster.ResourceGroups) };
}

function inPython({ url, fingerprint, authority }: Office): Promise<object> {
  const env = {
    PATH: process.env["PATH"],
    PYTHONPATH: join(import.meta.dirname, "../../packaging/python"),
    PYTHONDONTWRITEBYTECODE: "1",
    URL: url,
    FINGERPRINT: fingerprint,
    AUTHORITY: authority,
  };
  return new Promise((resolve, reject) =>
    execFile("python3", ["-W", "error", "-c", PYTHON], { env, timeout: 120_000 }, (error, out, text) =>
      error === null ? resolve(JSON.parse(out) as object) : reject(new Error(text)),
    ),
  );
}

for (const [language, run] of Object.entries({ JavaScript: inJavaScript, Python: inPython }))
  describe(`objects in ${language}`, () => {
    let office: Office;
    before(async () => {
      office = await openSecureOffice();
    });
    after(async () => {
      office.server.close();
      office.server.closeAllConnections();
      await office.api.close();
    });

    test("they find, change and refuse what they should; the token is sent to no other server", async () => {
      assert.deepEqual(await run(office), FOUND);
      assert.deepEqual([...new Set(office.asked)], [`Bearer ${TOKEN}`]);
    });
  });
