import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, test } from "node:test";
import { layoutOf } from "../../../src/drivers/file-servers/layout.ts";
import { inNamespace } from "../../../src/drivers/file-servers/namespace.ts";
import { digestOf } from "../../../src/model/file-servers/settings.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { privateValuesOf } from "../../../src/monitor/resource-type.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import { ntHash } from "../../../src/platform/security/nt-hash.ts";
import { fileServer } from "../../../src/resources/file-server.ts";
import { allow, FULL, MODIFY, PUT, Visitor } from "../../files/permissions.ts";
import { connectAs, PASSWORD } from "../../files/smb.ts";
import { until } from "../../support/until.ts";

/** One File Server without a cluster. It runs as root, with its own network, processes and mounts. */

const [ADDRESS, CLIENT] = ["10.9.0.1", "10.9.0.2"];
const disk = mkdtempSync(`${tmpdir()}/muster-shares-`);
const nfs = (name: string, id: number, more = ""): string =>
  `${name} id=${id} protocol=nfs path=${disk}/${name} write=${CLIENT}${more}`;
let stored: PropertyBag = {
  ServerName: "files",
  StateDirectory: `${disk}/.file-server`,
  ProtectSmb: 1,
  Users: ["alice id=1", "bob id=2"],
  Passwords: ["alice", "bob"].map((user) => `${user}=${ntHash(PASSWORD)}`),
  Shares: [
    `docs id=3 protocol=smb 'path=${disk}/our docs' write=everyone`,
    `older id=4 protocol=smb path=${disk}/older write=everyone`,
    nfs("strict", 5, " privilegedPort=true"),
    nfs("open", 6),
  ],
};
let values = privateValuesOf(fileServer, stored, { isGated: true });
let memo = "";
const warnings: string[] = [];
const context = {
  resource: { id: "r1", name: "files server" },
  groupName: "files",
  get values() {
    return values;
  },
  providers: [
    { type: "Physical Disk", privateProperties: { MountPoint: disk } },
    { type: "IP Address", privateProperties: { Address: ADDRESS } },
  ].map((resource) => ({ resource, isOnline: true })),
  signal: new AbortController().signal,
  spawn(program: string, args: string[]) {
    const child = spawn(program, args, { detached: true, stdio: "ignore" });
    const exited = once(child, "exit").then(([code, signal]) => ({ code, signal }));
    return { processId: child.pid, exited, signalGroup: (signal: NodeJS.Signals) => child.kill(signal) };
  },
  setMemo: (text: string) => (memo = text),
  warn: (text: string) => warnings.push(text),
  lastOutputLine: () => null,
  stillWaiting: () => undefined,
  signalEmbeddedFailure: () => undefined,
  signalFailure: assert.fail,
} as unknown as ResourceContext;
const server = await fileServer.open!(context);
const layout = layoutOf("r1");

function run([program, ...args]: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(program!, args, { encoding: "utf8" });
  return { code: status, stdout, stderr };
}

const host = {
  run: async (command: string[]) => run(command),
  spawn: ([program, ...args]: string[], options: object) => spawn(program!, args, options),
} as never;
const visitor = (user: string, share = "docs"): Visitor => new Visitor(host, `//${ADDRESS}/${share}`, user);

async function change(properties: PropertyBag): Promise<void> {
  stored = { ...stored, ...properties };
  values = privateValuesOf(fileServer, stored, { isGated: true });
  await until("the change is applied", async () => {
    await fileServer.looksAlive!(context, server);
    return memo.startsWith(digestOf(values));
  });
}

before(async () => {
  execFileSync("sh", [
    "-ec",
    `mount -t tmpfs run /run; ip link set lo up; ip link add eth0 up type veth peer eth1; ip link set eth1 up
    ip address add ${ADDRESS}/24 dev eth0; ip address add ${CLIENT}/24 dev eth0
    ip route replace table local local ${ADDRESS} dev eth0 src ${CLIENT}`,
  ]);
  chmodSync(disk, 0o755);
  execFileSync("install", ["-d", "-m", "2770", "-g", "70000", `${disk}/older`, `${disk}/older/folder`]);
  await fileServer.online(context, server);
  await change({});
});

after(async () => {
  await fileServer.offline!(context, server);
  rmSync(disk, { recursive: true });
});

test("users share a new root, and cannot delete or open up what is restricted in it", async () => {
  const [alice, bob] = [visitor("alice"), visitor("bob")];
  assert.equal(await alice.run(`${PUT} common; ${PUT} private; mkdir team; ${PUT} team/plan`), "ok");
  await alice.set("private", [`${await alice.sid()}:0/0x0/${FULL}`]);
  assert.equal(await bob.run("del private"), "ACCESS_DENIED");
  for (const path of ["/", "team"])
    assert.equal(await bob.acl(path, "--add", `ACL:${allow("S-1-1-0", MODIFY)}`), "ACCESS_DENIED");
  assert.equal(await bob.run(`${PUT} common; rename common ours; del ours; del team/plan; rmdir team`), "ok");
  assert.deepEqual(warnings, []);
});

test("a directory that has files keeps its permissions", async () => {
  assert.ok((await visitor("alice", "older").entries("/")).includes(`S-1-22-2-70000:0/0x0/${FULL}`));
});

test("SMB 3 is encrypted, and SMB 2 is signed", async () => {
  const sessionOf = async (protocol: string): Promise<string> => {
    const client = spawn("smbclient", [`//${ADDRESS}/docs`, "-U", `bob%${PASSWORD}`, "--max-protocol", protocol]);
    const line = await until(`a client with ${protocol} is connected`, () => {
      const { stdout } = run(inNamespace(layout, ["smbstatus", "--configfile", layout.smbConf]).flat());
      return (
        /^docs /m.test(stdout) && stdout.split("\n").find((one) => one.includes(" bob ") && one.includes(protocol))
      );
    });
    client.stdin.end();
    await once(client, "exit");
    return String(line);
  };
  assert.match(await sessionOf("SMB3_11"), / AES-\d+-[GC]CM /);
  assert.match(await sessionOf("SMB2_10"), / HMAC-SHA256/);
});

test("only root on a client reaches a share that needs a privileged port", async () => {
  const lists = (share: string, user: number): boolean => {
    writeFileSync(`${disk}/${share}/marker`, "");
    const asUser = ["setpriv", `--reuid=${user}`, `--regid=${user}`, "--clear-groups"];
    return run([...asUser, "nfs-ls", `nfs://${ADDRESS}/${share}?version=4`]).stdout.includes("marker");
  };
  assert.deepEqual([lists("strict", 0), lists("strict", 1_234), lists("open", 1_234)], [true, false, true]);
  await change({
    Shares: (stored["Shares"] as string[]).with(2, nfs("strict", 5)).with(3, nfs("open", 6, " privilegedPort=true")),
  });
  await until("both changes are in force", () => lists("strict", 1_234) && !lists("open", 1_234));
});

test("a new password closes the sessions of the old one, and no others", async () => {
  const [alice, bob] = [await connectAs(host, ADDRESS, "docs"), await connectAs(host, ADDRESS, "docs", "bob")];
  assert.deepEqual([await alice("(f := s.open('a'))"), await bob("(f := s.open('b'))")], ["ok", "ok"]);
  const Passwords = (stored["Passwords"] as string[]).with(0, `alice=${ntHash("second")}`);
  await change({ Users: ["alice id=1 passwordVersion=1", "bob id=2"], Passwords });
  assert.notEqual(await alice("s.write(f, b'late')"), "4");
  assert.equal(await bob("s.write(f, b'kept')"), "4");
});
