import assert from "node:assert/strict";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import { LAB_DOMAIN } from "../../../src/lab/domain.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { GroupView, NodeView } from "../../../src/model/views.ts";
import { PASSWORD, withPassword } from "../../files/smb.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { BASE, CREATE_COMPUTERS, LabDomain } from "../../lab/support/domain.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ASK_MS, ask, sh, until } from "../../storage/rounds/commands.ts";
import { PROFILE } from "../../storage/rounds/database.ts";
import { checkSafety } from "../../support/safety.ts";
import { LOCKS, openIn } from "../../volumes/python.ts";

/**
 * The kernel's CIFS and NFS clients on n3 each copy 1,000 files to a file server on an iSCSI
 * disk, while it is moved, powered off and cut off. After each fault, domain users log on with Kerberos.
 */

const ADDRESS = "10.77.0.61";
const FILES = 1_000;
const SERVERS = ["n1", "n2"];
const LOGON = `username=alice,password=${PASSWORD}`;
const MOUNTS = {
  smb: `mount -i -t cifs -o ip=${ADDRESS},${LOGON},vers=3.0,echo_interval=5 //${ADDRESS}/docs`,
  nfs: `mount -i -t nfs4 -o vers=4.2,hard,addr=${ADDRESS},clientaddr=10.77.0.3 ${ADDRESS}:/builds`,
};

/** SMB loses open files, so a file is written again after an error, as robocopy does. It waits for each "go". */
const COPY = `
import hashlib, os, sys, time
root, errors = sys.argv[1], 0
content = lambda number: hashlib.sha256(b"%d" % number).digest() * (1 + number % 200)
for number in range(${FILES}):
    if number % 250 == 0: input()
    while True:
        try:
            with open(f"{root}/{number}", "wb", 0) as file: file.write(content(number)); os.fsync(file.fileno())
            break
        except OSError: errors += 1; time.sleep(1)
    print(number + 1, errors, flush=True)`;

const CHECK = `
import hashlib, sys
content = lambda number: hashlib.sha256(b"%d" % number).digest() * (1 + number % 200)
print(sum(open(f"{sys.argv[1]}/{number}", "rb").read() == content(number) for number in range(${FILES})))`;

function startCopy(host: LabHost, protocol: string) {
  const child = host.spawn(["python3", "-c", COPY, `/mnt/${protocol}`], { stdio: ["pipe", "pipe", "inherit"] });
  const copy = { protocol, done: 0, errors: 0, go: () => void child.stdin!.write("go\n") };
  child.stdout!.on("data", (text: Buffer) => {
    const [, done, errors] = /(\d+) (\d+)\n$/.exec(String(text)) ?? [];
    if (done !== undefined) [copy.done, copy.errors] = [Number(done), Number(errors)];
  });
  return copy;
}

async function ownerOf(client: LabHost, notOn = ""): Promise<string> {
  let role: GroupView | null = null;
  const isOnline = async (): Promise<boolean> => {
    role = await ask<GroupView>(client, "/v1/groups/files");
    return role?.state === "Online" && role.ownerNode !== notOn;
  };
  await until("the file server is online", isOnline, { everyMs: ASK_MS });
  return role!.ownerNode!;
}

async function setUp(cluster: LabCluster, client: LabHost): Promise<void> {
  const muster = (line: string): Promise<string> => cluster.muster("n1", ...line.split(" "), "--timeout", "3m");
  await formCluster(cluster.lab, PROFILE);
  await muster("cluster set QuarantineThreshold=0");
  await muster(`disk add data ${cluster.lab.storage!.disks[0]!.device}`);
  await muster("node pause n3");
  await withPassword(cluster, ["cluster", "join-domain", LAB_DOMAIN.name, "--timeout", "3m"], LAB_DOMAIN.password);
  await new LabDomain(cluster.lab).grant("LAB$", CREATE_COMPUTERS, `CN=Computers,${BASE}`);
  await muster(`role create files --template file-server --disk data --address ${ADDRESS} FailoverThreshold=10`);
  await withPassword(cluster, ["share", "user", "add", "alice"]);
  await muster("share add docs --write alice");
  await muster("share add team --write @LAB\\staff --read LAB\\bob");
  await muster("share add builds --protocol nfs --write 10.77.0.3");
  for (const [protocol, mount] of Object.entries(MOUNTS))
    await sh(client, `mkdir -p /mnt/${protocol}; ${mount} /mnt/${protocol}`);
}

/** Alice is in the group that may write, and Bob may only read. */
async function checkDomainUsers(lab: Lab, name: string): Promise<void> {
  const domain = new LabDomain(lab);
  const run = (user: string, command: string): Promise<string> =>
    domain.smb("kerberos", user, "//files.lab.test/team", command);
  for (const user of ["alice", "bob"]) await domain.logOn(user);
  assert.equal(await run("alice", `put /etc/hostname ${name}`), "ok");
  assert.equal(await run("bob", `get ${name} /dev/null`), "ok");
  assert.equal(await run("bob", `put /etc/hostname ${name}`), "ACCESS_DENIED");
}

async function restart(cluster: LabCluster, name: string): Promise<void> {
  await cluster.lab.powerOn(name);
  // On a busy machine, the service may still be starting when the command exits.
  await cluster.try(name, "node", "start");
  const isUp = async (): Promise<boolean> =>
    (await ask<NodeView>(cluster.host("n3"), `/v1/nodes/${name}`))?.state === "Up";
  await until(`${name} is up`, isUp, { everyMs: ASK_MS });
}

async function run(lab: Lab): Promise<void> {
  const [cluster, client] = [new LabCluster(lab), lab.host("n3")];
  await setUp(cluster, client);
  const locker = await openIn(client, "/mnt/nfs/locked");
  assert.equal(await locker(LOCKS.fcntl), "None");
  const copies = Object.keys(MOUNTS).map((protocol) => startCopy(client, protocol));
  const untilCopied = (count: number): Promise<unknown> =>
    until(`${count} files are copied`, () => copies.every(({ done }) => done >= count));
  for (const [round, fault] of ["none", "move", "power-off", "cut"].entries()) {
    const owner = await ownerOf(client);
    const other = SERVERS.find((one) => one !== owner)!;
    for (const copy of copies) copy.go();
    await until("the copies run", () => copies.every(({ done }) => done > 250 * round));
    const [startMs, before] = [Date.now(), copies.map(({ done }) => done)];
    if (fault === "move")
      await sh(client, `curl -sf --unix-socket /var/lib/muster/nodes/n3/api.sock -X POST x/v1/groups/files/move`);
    if (fault === "power-off") await lab.powerOff(owner);
    if (fault === "cut") await Promise.all([other, "n3"].map((from) => lab.cut(owner, { from })));
    if (fault !== "none") await ownerOf(client, owner);
    await untilCopied(250 * (round + 1));
    console.log(`${fault} after ${before} files: 250 are copied in ${Math.round((Date.now() - startMs) / 1_000)} s`);
    // The kernel fails a write with EIO when the server has lost the lock.
    const written = await locker("(os.pwrite(f, b'x', 0), os.fsync(f))");
    checkSafety("two owners", () => assert.equal(written, "(1, None)"));
    await checkDomainUsers(lab, fault);
    if (fault === "power-off") await restart(cluster, owner);
  }
  const owner = lab.host(await ownerOf(client));
  for (const share of ["docs", "builds"]) {
    const equal = await sh(owner, `python3 - /srv/data/${share}`, { input: CHECK });
    checkSafety("lost write", () => assert.equal(Number(equal), FILES, share));
  }
  assert.equal(await sh(owner, "stat -c %u /srv/data/docs/* | sort -u"), "70001\n");
  assert.match(await sh(owner, "stat -c %u /srv/data/team/* | sort -u"), /^1\d{5}\n$/);
  assert.equal(copies.find(({ protocol }) => protocol === "nfs")!.errors, 0);
  for (const { protocol, errors } of copies)
    console.log(`${protocol}: ${FILES} equal files, ${errors} errors retried.`);
}

const kernel = { storage: "iscsi", disks: [1024 ** 3], needsGate: true, packages: ["python3"] } as const;
await withLab({ kernel, hasDomain: true, hosts: [...SERVERS, "n3"], logs: ["/var/lib/muster/output/*.log"] }, run);
