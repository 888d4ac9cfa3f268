import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LAB_DOMAIN } from "../../src/lab/domain.ts";
import type { DomainView } from "../../src/model/domain.ts";
import { copyAll, grantToGroups, restrictFolder, takeOver, Visitor } from "../files/permissions.ts";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import type { LabCluster } from "./support/cluster.ts";
import { BASE, CREATE_COMPUTERS, FULL_CONTROL, LabDomain } from "./support/domain.ts";
import { Site } from "./support/site.ts";

/** A cluster and its file servers in the domain of a real Samba controller. The steps build on each other. */

const OU = `OU=Clusters,${BASE}`;
const [FILES, MORE] = ["10.77.0.61", "10.77.0.62"];
const DOCS = "//files.lab.test/docs";
const LDBMODIFY = "/usr/bin/ldbmodify";
const WRITE = "put /etc/hostname";

interface Scene {
  readonly site: Site;
  readonly cluster: LabCluster;
  readonly domain: LabDomain;
}

interface Step extends Sampled {
  readonly name: string;
  readonly run: (scene: Scene) => Promise<void>;
}

function joinArgs({ site }: Scene, user: string, password: string = LAB_DOMAIN.password): string[] {
  const file = join(site.shared, "password");
  writeFileSync(file, password);
  return ["cluster", "join-domain", "lab.test", "--user", user, "--password-file", file];
}

function createArgs(name: string, address: string): string[] {
  const disk = address === FILES ? "one:/var/lib/one" : "two:/var/lib/two";
  return ["role", "create", name, "--template", "file-server", "--disk", disk, "--address", address];
}

async function addDisk({ site, cluster }: Scene, name: string): Promise<void> {
  for (const host of cluster.lab.hosts) await site.disk(name).attach(host);
  await cluster.muster("n1", "disk", "add", name, site.disk(name).id);
}

/** The command is refused, and neither the domain nor the cluster changes. CI leaves these out for time. */
async function refuses({ cluster, domain }: Scene, args: readonly string[], message: RegExp): Promise<void> {
  if (IS_SAMPLE) return;
  const api = cluster.api("n1");
  const check = (): Promise<unknown> =>
    Promise.all([
      domain.computers(),
      api.get("/v1/domain"),
      api.get("/v1/resources").then((all) => (all as { name: string }[]).map(({ name }) => name)),
    ]);
  const before = await check();
  assert.match((await cluster.refused("n1", ...args)).message, message);
  assert.deepEqual(await check(), before);
}

/** Runs `body` while a program of all nodes is replaced by a script; "" = it is not installed. */
async function replacing({ cluster }: Scene, program: string, script: string, body: () => Promise<unknown>) {
  const mode = script === "" ? 644 : 755;
  const replace = `cp ${program} /run/real; printf '#!/bin/sh\\n${script}' > /run/fake; chmod ${mode} /run/fake`;
  for (const host of cluster.lab.hosts) await sh(host, `${replace}; mount --bind /run/fake ${program}`);
  await body();
  for (const host of cluster.lab.hosts) await sh(host, `umount -l ${program}`);
}

function untilProblem({ cluster }: Scene, pattern: RegExp, isThere = true): Promise<unknown> {
  return cluster.until(`${pattern} is ${isThere ? "reported" : "gone"}`, async () => {
    const view = await cluster.view("n1");
    return view !== null && pattern.test(JSON.stringify(view.health)) === isThere;
  });
}

async function checkLogons({ domain }: Scene, share = DOCS): Promise<void> {
  await domain.logOn("alice");
  assert.equal(await domain.smb("kerberos", "alice", share, `${WRITE} by-ticket`), "ok");
  assert.equal(await domain.smb("ntlm", "LAB\\alice", share, `${WRITE} by-ntlm`), "ok");
}

async function untilPasswordChanged({ cluster }: Scene, host: string): Promise<void> {
  const note = "cat /var/lib/one/.file-server/private/domain-join";
  await cluster.until("the first password is changed", async () =>
    (await sh(cluster.host(host), note)).endsWith("changed"),
  );
}

const STEPS: readonly Step[] = [
  {
    name: "a join that cannot work is refused with the reason, and changes nothing",
    async run(scene) {
      const { cluster, domain } = scene;
      await domain.addComputer("TAKEN", `CN=Computers,${BASE}`, true);
      await refuses(scene, joinArgs(scene, "Administrator", "wrong"), /refuses the logon .*Password incorrect/);
      await refuses(scene, joinArgs(scene, "bob"), /bob lacks the right Create Computer objects on CN=Computers/);
      const args = joinArgs(scene, "Administrator");
      await refuses(scene, [...args, "--name", "taken"], /TAKEN is in use .* an enabled account/);
      await refuses(scene, [...args, "--name", "dc"], /DC is in use .* not a member computer/);
      await refuses(scene, [...args, "--name", "a-name-of-16-chr"], /at most 15/);
      await refuses(scene, [...args, "--ou", `OU=Nowhere,${BASE}`], /the domain has no 'OU=Nowhere/);
      await refuses(scene, args.with(2, "other.test"), /No controller of the domain other.test/);
      await replacing(scene, LDBMODIFY, "", () => refuses(scene, args, /'ldbmodify' is not installed/));
      await cluster.muster("n1", ...args, "--dry-run");
      assert.equal(await domain.attribute("LAB$", "dn"), "");
    },
  },
  {
    name: "a user with full control of a prestaged account joins the cluster",
    isSampled: true,
    async run(scene) {
      const { cluster, domain } = scene;
      await domain.tool(`ou add ${OU}`);
      const dn = await domain.addComputer("CLUS", OU, false);
      const args = [...joinArgs(scene, "bob"), "--name", "clus"];
      await refuses(scene, args, /bob lacks the right Full control on CN=CLUS/);
      await domain.grant("bob", FULL_CONTROL, dn);
      await cluster.muster("n2", ...args);
      assert.equal(await domain.attribute("CLUS$", "userAccountControl"), "4096");
      const { accessPoint, joined } = await cluster.json<DomainView>("n1", "cluster", "domain");
      assert.deepEqual([accessPoint, joined?.workgroup, joined?.account], ["ActiveDirectoryAndDns", "LAB", "CLUS"]);
      for (const host of cluster.lab.hosts)
        assert.equal(
          await sh(host, `grep -rlsF ${LAB_DOMAIN.password} /var/lib/muster /var/log /tmp/muster-d* || :`),
          "",
        );
    },
  },
  {
    name: "the cluster creates the account of a new file server, and domain users log on after a move",
    isSampled: true,
    async run(scene) {
      const { cluster, domain } = scene;
      await addDisk(scene, "one");
      const args = [...createArgs("files", FILES), "--preferred-owners", "n1,n2"];
      await refuses(scene, args, /CLUS\$ lacks the right Create Computer objects on OU=Clusters/);
      await domain.grant("CLUS$", CREATE_COMPUTERS, OU);
      await cluster.muster("n1", ...args);
      assert.equal(await domain.attribute("FILES$", "dn"), `CN=FILES,${OU}`);
      assert.equal(await domain.addresses("files"), FILES);
      await cluster.muster("n1", "share", "add", "docs", "--write", "@LAB\\staff", "--read", "LAB\\bob");
      await checkLogons(scene);
      await untilPasswordChanged(scene, "n1");

      await cluster.muster("n1", "role", "move", "files", "--to", "n2");
      assert.equal(await domain.smb("kerberos", "alice", DOCS), "ok", "with the ticket from before the change");
      await checkLogons(scene);
      assert.equal(await domain.smb("ntlm", "LAB\\bob", DOCS), "ok");
      assert.equal(await domain.smb("ntlm", "LAB\\bob", DOCS, `${WRITE} no`), "ACCESS_DENIED");
      assert.equal(await domain.smb("ntlm", "LAB\\Administrator", DOCS), "ACCESS_DENIED");
      const rid = Number((await domain.attribute("alice", "objectSid")).split("-").at(-1));
      assert.equal(await sh(cluster.host("n2"), "stat -c %u $(find /var/lib/one -name by-ticket)"), `${100_000 + rid}`);
      for (const host of cluster.lab.hosts) assert.equal((await host.run(["id", "LAB\\alice"])).code, 1);
    },
  },
  {
    name: "the permissions of domain users are kept, and a domain group takes over the folder of a deleted user",
    isSampled: true,
    async run({ cluster, domain }) {
      for (const user of ["erin", "frank"]) await domain.tool(`user create ${user} ${LAB_DOMAIN.password}`);
      await cluster.muster("n1", "share", "add", "team", "--write", "everyone");
      await cluster.muster("n1", "resource", "set", "files server", "Administrators=@LAB\\Domain Admins");
      const as = (user: string): Visitor =>
        new Visitor(cluster.lab.client, `//${FILES}/team`, `LAB\\${user}`, LAB_DOMAIN.password);
      const team = { owner: as("erin"), colleague: as("alice"), outsider: as("frank") };
      const older = "install -m 760 -o 1000 -g 70000 /etc/passwd /var/lib/one/team/older";
      await sh(cluster.host("n2"), older);
      assert.equal(await team.owner.run(`${WRITE} older; mkdir common; ${WRITE} common/file`), "ok");
      assert.equal(await team.outsider.run(`${WRITE} common/file; del common/file`), "ok");
      const check = await restrictFolder(team);
      const groups = await Promise.all(["staff", "Domain Users"].map((name) => domain.attribute(name, "objectSid")));
      await grantToGroups(team, ...groups);
      for (const node of ["n1", "n2"]) await cluster.muster("n1", "role", "move", "files", "--to", node);
      await check(team);
      await domain.tool("user delete erin");
      await takeOver(as("Administrator"), team.outsider);
      assert.equal(await copyAll(as("Administrator"), "copied"), "ok");
      await cluster.muster("n1", "resource", "set", "files server", "Administrators=LAB\\frank");
      await cluster.muster("n1", "resource", "restart", "files server");
      await cluster.until("frank has the privilege", async () => (await copyAll(team.outsider, "by-frank")) === "ok");
    },
  },
  {
    name: "a role never takes the account or the DNS name of another machine",
    async run(scene) {
      await addDisk(scene, "two");
      await scene.domain.grant("CLUS$", FULL_CONTROL, `CN=TAKEN,CN=Computers,${BASE}`);
      await refuses(scene, createArgs("taken", MORE), /TAKEN is in use .* an enabled account/);
      await scene.domain.addRecord("printer", "10.77.0.99");
      await refuses(scene, createArgs("printer", MORE), /printer.lab.test is in use .* 10.77.0.99/);
      await refuses(scene, createArgs("clus", MORE), /name of the cluster/);
      await replacing(scene, "/usr/sbin/winbindd", "", () => refuses(scene, createArgs("more", MORE), /needs winbind/));
    },
  },
  {
    name: "a prestaged account that is enabled between the check and the claim is not taken over",
    async run(scene) {
      const { site, cluster, domain } = scene;
      const dn = await domain.addComputer("RACE", `CN=Computers,${BASE}`, false);
      await domain.grant("CLUS$", FULL_CONTROL, dn);
      const [waiting, go] = [join(site.shared, "waiting"), join(site.shared, "go")];
      const script = `touch ${waiting}; until [ -e ${go} ]; do sleep 0.1; done; exec /run/real "$@"`;
      await replacing(scene, LDBMODIFY, script, async () => {
        const creating = cluster.refused("n1", ...createArgs("race", MORE));
        await cluster.until("the account has been checked", async () => existsSync(waiting));
        await domain.tool("user enable 'RACE$'");
        const before = await domain.computers();
        writeFileSync(go, "");
        assert.match((await creating).message, /RACE is in use .* was changed/);
        assert.equal(await domain.computers(), before);
      });
    },
  },
  {
    name: "an existing role joins with a prestaged account, and two members share a node",
    async run(scene) {
      const { site, cluster, domain } = scene;
      const more = "//more.lab.test/plans";
      await cluster.muster("n1", ...createArgs("more", MORE), "--no-domain", "--preferred-owners", "n2,n1");
      await cluster.muster(
        "n1",
        "share",
        "user",
        "add",
        "carol",
        "--role",
        "more",
        "--password-file",
        join(site.shared, "password"),
      );
      await cluster.muster("n1", "share", "add", "plans", "--role", "more", "--write", "LAB\\alice,carol");
      const dn = await domain.addComputer("MORE", `CN=Computers,${BASE}`, false);
      await refuses(scene, ["role", "join-domain", "more"], /CLUS\$ lacks the right Full control on CN=MORE/);
      await domain.grant("CLUS$", FULL_CONTROL, dn);
      await replacing(scene, "/usr/sbin/winbindd", "", () =>
        refuses(scene, ["role", "join-domain", "more"], /needs winbind/),
      );
      await cluster.muster("n1", "role", "join-domain", "more");
      await cluster.untilOnline("n1", "more", { on: "n2" });
      await checkLogons(scene, more);
      await checkLogons(scene);
      assert.equal(await domain.smb("ntlm", "MORE\\carol", more, `${WRITE} local`), "ok");

      await cluster.muster("n1", "role", "leave-domain", "more");
      assert.equal(await domain.attribute("MORE$", "userAccountControl"), "4098");
      assert.equal(await domain.addresses("more"), "");
      assert.equal(await domain.smb("ntlm", "carol", `//${MORE}/plans`), "ok");
      await checkLogons(scene);
    },
  },
  {
    name: "another node finishes a change of the cluster's password, wherever it was interrupted",
    async run(scene) {
      const { cluster, domain } = scene;
      const args = ["cluster", "change-domain-password"];
      const lastSet = (): Promise<string> => domain.attribute("CLUS$", "pwdLastSet");
      for (const [script, hasChanged] of [
        ["exit 1", false],
        ['/run/real "$@"; exit 1', true],
      ] as const) {
        const before = await lastSet();
        await replacing(scene, LDBMODIFY, script, () => cluster.refused("n1", ...args));
        assert.equal((await lastSet()) !== before, hasChanged);
        await cluster.muster("n2", ...args);
        assert.notEqual(await lastSet(), before);
        await cluster.muster("n1", ...args, "--dry-run");
      }
    },
  },
  {
    name: "DNS follows the addresses of a role, also after a rotation of the cluster's keys",
    async run({ cluster, domain }) {
      await cluster.muster("n1", "cluster", "rotate-keys", "--timeout", "110s");
      const create = ["resource", "create", "second", "--role", "files", "--type", "IP Address", "Address=10.77.0.63"];
      await cluster.muster("n1", ...create);
      await cluster.muster("n1", "resource", "start", "second");
      await cluster.muster("n1", "resource", "depend", "files server", "--needs", "files address,second,one");
      await cluster.until("DNS has both", async () => (await domain.addresses("files")) === `${FILES} 10.77.0.63`);
    },
  },
  {
    name: "without a controller a role warns, stays, starts on another node and accepts tickets",
    async run(scene) {
      const { site, cluster, domain } = scene;
      await checkLogons(scene);
      await cluster.lab.cut("dc", { from: "n1" });
      await cluster.lab.cut("dc", { from: "n2" });
      await untilProblem(scene, /no controller of the domain lab.test answers/);
      await cluster.untilOnline("n1", "files", { on: "n2" });
      assert.equal(await domain.smb("kerberos", "alice", DOCS), "ok");
      assert.notEqual(await domain.smb("ntlm", "LAB\\alice", DOCS), "ok");
      await refuses(scene, ["role", "join-domain", "more"], /No controller of the domain lab.test/);
      await cluster.muster("n1", "role", "move", "files", "--to", "n1");
      // winbindd first waits for the controller.
      await cluster.until("a ticket is accepted", async () => (await domain.smb("kerberos", "alice", DOCS)) === "ok");
      await untilProblem(scene, /no controller of the domain lab.test answers/);
      await cluster.lab.heal();
      await untilProblem(scene, /controller of the domain/, false);
      await checkLogons(scene);
      assert.deepEqual(await site.events("n1", "ResourceFailed", "ResourceKilled"), []);
    },
  },
  {
    name: "accounts that an administrator has reset are reported, and joining again repairs them",
    async run(scene) {
      const { cluster, domain } = scene;
      for (const name of ["FILES", "CLUS"])
        for (const round of [1, 2])
          await domain.tool(`user setpassword '${name}$' --newpassword=Reset-${round}-Passw0rd`);
      await untilProblem(scene, /refuses its account. Run: muster role join-domain files/);
      await refuses(scene, ["role", "join-domain", "files"], /refuses the logon of CLUS\$/);
      // A change of the names makes the cluster log on.
      await cluster.muster("n1", "role", "stop", "files");
      await untilProblem(scene, /refuses the logon of CLUS/);
      await cluster.muster("n1", ...joinArgs(scene, "bob"));
      await cluster.muster("n1", "role", "join-domain", "files");
      const lastSet = (): Promise<string> => domain.attribute("FILES$", "pwdLastSet");
      const first = await lastSet();
      await cluster.muster("n1", "role", "start", "files");
      await checkLogons(scene);
      await untilProblem(scene, /refuses/, false);
      await cluster.until("the server has changed its first password", async () => (await lastSet()) !== first);
    },
  },
  {
    name: "deleting a role without a controller reports what is left in the domain",
    async run({ cluster, domain }) {
      await cluster.muster("n1", "role", "join-domain", "more");
      await cluster.lab.cut("dc");
      const { stderr } = await cluster.try("n1", "role", "delete", "more", "--force");
      await cluster.lab.heal();
      assert.match(stderr, /account MORE and the DNS name more.lab.test may be left .* No controller .* delete MORE/);
      assert.equal(await domain.attribute("MORE$", "userAccountControl"), "4096");
    },
  },
  {
    name: "the cluster leaves after its roles, and can join under a new account with its own address",
    async run(scene) {
      const { cluster, domain } = scene;
      await refuses(scene, ["cluster", "leave-domain"], /role 'files' is in the domain/);
      await cluster.muster("n1", "role", "leave-domain", "files");
      await cluster.muster("n1", "cluster", "leave-domain");
      assert.equal((await cluster.json<DomainView>("n1", "cluster", "domain")).accessPoint, "None");
      await cluster.muster("n1", "role", "create", "Cluster Group", "GroupType=1", "--address", "10.77.0.60");
      await cluster.muster("n1", ...joinArgs(scene, "LAB\\Administrator"), "--ou", OU);
      assert.equal(await domain.attribute("LAB$", "dn"), `CN=LAB,${OU}`);
      assert.equal(await domain.addresses("lab"), "10.77.0.60");
      await cluster.muster("n1", "cluster", "leave-domain");
      assert.equal(await domain.addresses("lab"), "");
    },
  },
];

test("Active Directory", (context) =>
  Site.with(
    2,
    async (site) => {
      const scene = { site, cluster: site.cluster, domain: new LabDomain(site.cluster.lab) };
      for (const { name, run } of sampleOf(STEPS)) await context.test(name, () => run(scene));
    },
    true,
  ));
