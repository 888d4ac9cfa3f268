import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { describeFileServers, describeIscsiTargets } from "../../../src/core/index.ts";
import { className, instanceName, method, operation, value } from "../../support/cim-requests.ts";
import { checkCimXml } from "../../support/cim-rules.ts";
import { message, WMI, wsen } from "../../support/wsman-requests.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { addServers, confirmChanges, DOMAIN_RECORD } from "../api/servers.ts";

const TOKEN = "a-token";
const WT = "root/wmi";

async function open(context: TestContext) {
  const facade = new FacadeOfCore();
  const api = await createApi(facade, { token: TOKEN });
  context.after(() => api.close());
  (await addServers(facade))();
  const post = async (payload: string, url = "/cimom"): Promise<string> => {
    const authorization = `Basic ${Buffer.from(`admin:${TOKEN}`).toString("base64")}`;
    const { body } = await api.inject({ method: "POST", url, headers: { authorization }, payload });
    if (url === "/cimom") checkCimXml(body);
    return body;
  };
  /** The properties of the only instance. */
  const read = async (of: string, namespace?: string): Promise<Record<string, string>> => {
    const text = await post(operation("EnumerateInstances", { ClassName: className(of) }, namespace));
    assert.doesNotMatch(text, /<ERROR|sealed:/);
    const found = text.matchAll(/<PROPERTY NAME="(\w+)"[^>]*><VALUE>([^<]*)/g);
    return Object.fromEntries([...found].map(([, name, text]) => [name, text]));
  };
  return { facade, post, read };
}

test("a tool reads, enlarges and removes iSCSI targets and disks in root/wmi", async (context) => {
  const { facade, post, read } = await open(context);
  const db = { group: "san", target: "db" };
  await post(method("NewHost", className("WT_Host"), { HostName: value("db"), ResourceGroup: value("san") }, WT));
  assert.partialDeepStrictEqual(await read("WT_Host", WT), { CHAPUserName: "db" });
  await facade.command({
    verb: "iscsi.target-set",
    ...db,
    chapUser: "host",
    chapSecret: facade.secrets.seal("twelve-letters"),
  });
  await facade.command({ verb: "iscsi.disk-add", ...db, disk: "data", size: "1G", lun: 3, thin: true });
  await confirmChanges(facade);
  assert.partialDeepStrictEqual(await read("WT_Host", WT), {
    HostName: "san/db",
    CHAPUserName: "host",
    State: "Online",
  });
  const { WTD = "", ...disk } = await read("WT_Disk", WT);
  assert.partialDeepStrictEqual(disk, { DevicePath: "/srv/san/iscsi/data.img", Size: "1024", Type: "3" });
  assert.deepEqual(await read("WT_LUNMapping", WT), { HostName: "san/db", WTD, LUN: "3" });
  const uri = `${WMI.replace(/mscluster/i, "wmi")}/WT_Disk`;
  const body = "<wsen:Enumerate><wsman:OptimizeEnumeration/></wsen:Enumerate>";
  assert.match(await post(message({ action: `${wsen}/Enumerate`, uri, body }), "/wsman"), new RegExp(`WTD>${WTD}<`));

  await post(method("Extend", instanceName("WT_Disk", WTD, "WTD"), { AdditionalSizeInMB: value("1") }, WT));
  await confirmChanges(facade);
  assert.partialDeepStrictEqual(await read("WT_Disk", WT), { WTD, Size: "1025", State: "Failed", Reason: "no space" });
  const host = instanceName("WT_Host", "san/db", "HostName");
  assert.match(await post(operation("DeleteInstance", { InstanceName: host }, WT)), /it has a virtual disk/);
  assert.match(await post(method("RemoveWTDisk", host, { WTD: value("1") }, WT)), /no such disk/);
  await post(method("RemoveWTDisk", host, { WTD: value(WTD) }, WT));
  await facade.command({ verb: "iscsi.disk-add", ...db, disk: "more", size: "1M" });
  const more = instanceName("WT_Disk", (await read("WT_Disk", WT))["WTD"]!, "WTD");
  for (const InstanceName of [more, host]) await post(operation("DeleteInstance", { InstanceName }, WT));
  assert.deepEqual(describeIscsiTargets(facade.state()), []);
});

test("a tool reads and removes a share, and reads the cluster's name in its domain", async (context) => {
  const { facade, post, read } = await open(context);
  await facade.command({ verb: "share.add", role: "files", share: "broken", write: ["everyone"] });
  await confirmChanges(facade);
  const { Reason = "", ...share } = await read("MSCluster_FileShare");
  assert.partialDeepStrictEqual(share, { Name: "files/broken", Status: "Error", Location: "//192.0.2.61/broken" });
  assert.match(Reason, /symbolic link/);
  await post(method("Delete", instanceName("MSCluster_FileShare", "files/broken")));
  assert.deepEqual(describeFileServers(facade.state())[0]!.shares, []);
  assert.equal((await read("MSCluster_Cluster"))["Fqdn"], undefined);
  await facade.command(DOMAIN_RECORD);
  assert.partialDeepStrictEqual(await read("MSCluster_Cluster"), {
    Fqdn: "test.ad.example.org",
    AdminAccessPoint: "1",
  });
});

test("a tool reads, starts and stops a virtual machine in root/virtualization/v2", async (context) => {
  const { facade, post, read } = await open(context);
  const [namespace, Uuid] = ["root/virtualization/v2", "0b635e92-83a5-4a82-9262-f43755de6485"];
  const privateProperties = { Uuid, MachineType: "pc-q35-7.2", Memory: 512 };
  await facade.command({ verb: "group.create", name: "vm1" });
  await facade.command({
    verb: "resource.create",
    name: "m",
    group: "vm1",
    type: "Virtual Machine",
    privateProperties,
  });
  const Name = Uuid.toUpperCase();
  const request = (state: string): Promise<string> =>
    post(
      method(
        "RequestStateChange",
        instanceName("Msvm_ComputerSystem", Name),
        { RequestedState: value(state) },
        namespace,
      ),
    );
  assert.equal((await read("Msvm_MemorySettingData", namespace))["VirtualQuantity"], "512");
  for (const [state, EnabledState] of [
    ["2", "2"],
    ["4", "3"],
  ] as const) {
    await request(state);
    assert.partialDeepStrictEqual(await read("Msvm_ComputerSystem", namespace), {
      Name,
      ElementName: "vm1",
      EnabledState,
    });
  }
  assert.match(await request("9"), /<ERROR/);
});
