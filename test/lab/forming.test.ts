import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { PORT_FIRST } from "../../src/consensus/engine/corosync/configuration.ts";
import type { Plan } from "../../src/model/explanations.ts";
import type { ClusterView, NodeView, QuorumView, ResourceView } from "../../src/model/views.ts";
import { sh } from "../support/sh.ts";
import { samplesOf } from "../unit/api/exposition.ts";
import { LabCluster } from "./support/cluster.ts";
import { letIn } from "./support/ssh.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/corosync/corosync.log"];
const OWN = "10.77.0.100";
const MUSTER = fileURLToPath(new URL("../../bin/muster.js", import.meta.url));

/** What `status` prints beside the answer, which is another node's when this one is in no view. */
async function notesOf(cluster: LabCluster, host: string): Promise<string> {
  return (await cluster.try(host, "status")).stderr;
}

describe("machines form a cluster", () => {
  test(
    "from the beginning it has an address, a name and a witness; its API answers there from whichever node " +
      "has them",
    async (context) => {
      const shared = mkdtempSync(join(tmpdir(), "muster-forming-"));
      context.after(() => rmSync(shared, { recursive: true, force: true }));
      await withLab({ hosts: 3, visible: [shared], logs: LOGS }, async (lab) => {
        const cluster = new LabCluster(lab);
        const key = `key "lab" { algorithm hmac-sha256; secret "${randomBytes(32).toString("base64")}"; };\n`;
        for (const { name } of lab.hosts)
          await lab.host(name).run(["sh", "-ec", "umask 077; cat > /etc/muster/dns.key"], { input: key });
        const create = (...args: string[]): string[] => ["cluster", "create", "office", ...args];
        const dns = ["--dns", "DnsZone=example.test", "DnsServer=10.77.0.9", "TsigKeyFile=/etc/muster/dns.key"];
        for (const wrong of [
          ["--address", OWN],
          dns,
          ["--address", `${OWN}/24`, "--dns", "NoSuch=1"],
          ["--witness", "lighthouse"],
        ])
          assert.match(
            (await cluster.refused("n1", ...create(...wrong))).code,
            /MUSTER_(INVALID_ARGUMENT|UNKNOWN_PROPERTY)/,
          );
        await cluster.muster(
          "n1",
          ...create("--address", `${OWN}/24`, ...dns, "--witness", "fileShare", `SharePath=${shared}`),
        );
        for (const name of ["n2", "n3"]) await cluster.join("n1", name);
        await cluster.untilUp("n1", 3);
        const { witness } = await cluster.api("n1").get<QuorumView>("/v1/quorum");
        assert.deepEqual([witness?.kind, witness?.state], ["fileShare", "Online"]);
        const name = await cluster.api("n1").get<ResourceView>("/v1/resources/Cluster%20Name");
        assert.deepEqual(
          [name.type, name.dependency, name.privateProperties["Name"]],
          ["Network Name", "[Cluster IP Address]", "office"],
        );
        const group = encodeURIComponent("Cluster Group");
        const { ownerNode } = await cluster.untilOnline("n1", group);
        const others = ["n1", "n2", "n3"].filter((one) => one !== ownerNode);
        const answers = async (from: string): Promise<string> =>
          (
            await cluster.json<{ readonly cluster: ClusterView & { readonly answeredBy: { readonly node: string } } }>(
              from,
              "status",
              "--connect",
              `https://${OWN}:3343`,
            )
          ).cluster.answeredBy.node;
        for (const from of others) assert.equal(await answers(from), ownerNode);
        await lab.powerOff(ownerNode!);
        const next = await cluster.untilOnline(others[0]!, group, { notOn: ownerNode! });
        for (const from of others) assert.equal(await answers(from), next.ownerNode);
      });
    },
  );

  test("a node that was evicted while it was down is notified when it returns, and may join again", async () => {
    await withLab({ hosts: 3, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab);
      await cluster.muster("n3", "node", "stop");
      await cluster.untilUp("n1", 2);
      await cluster.muster("n1", "node", "evict", "n3", "--force");
      await cluster.muster("n3", "node", "start");
      let output = "";
      // The second text is that of a node whose keys the removal has replaced by then.
      await cluster.until(
        "n3 says that it was evicted",
        async () => /evicted|was removed from the cluster/.test((output = await notesOf(cluster, "n3"))),
        () => output,
      );
      assert.match(output, /muster node reset/);
      const tables = async (host: string): Promise<string> =>
        (await lab.host(host).run(["nft", "list", "tables"])).stdout;
      assert.match(await tables("n3"), /muster_/);
      await cluster.muster("n3", "node", "stop");
      assert.doesNotMatch(await tables("n3"), /muster_/, "a service that was stopped leaves no gate");
      await cluster.muster("n3", "node", "reset", "--force");
      assert.doesNotMatch(await tables("n3"), /muster_/, "what it would drop may be another cluster's");
      await cluster.muster("n1", "cluster", "set", "AddEvictDelay=0");
      await cluster.join("n1", "n3");
      await cluster.untilUp("n1", 3);
      await cluster.muster("n1", "cluster", "destroy", "--force");
      for (const { name } of lab.hosts)
        await cluster.until(`nothing is left on ${name}`, async () => !/muster_/.test(await tables(name)));
    });
  });

  test("an evicted host whose number was given to another is notified, and disturbs no node", async () => {
    await withLab({ hosts: 4, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab, { nodes: ["n1", "n2", "n3"] });
      await cluster.muster("n3", "node", "stop");
      await cluster.untilUp("n1", 2);
      await cluster.muster("n1", "node", "remove", "n3", "--force", "--keep-keys");
      await cluster.muster("n1", "cluster", "set", "AddEvictDelay=0");
      await cluster.join("n1", "n4");
      await cluster.untilUp("n1", 3);
      const { epoch } = (await cluster.view("n1"))!;
      await cluster.muster("n3", "node", "start");
      let output = "";
      await cluster.until(
        "n3 says who has its place",
        async () => (output = await notesOf(cluster, "n3")).includes("n4 has replaced it"),
        () => output,
      );
      assert.match(output, /muster node reset/);
      assert.equal((await cluster.view("n1"))!.epoch, epoch, "the others did not notice it");
    });
  });

  test("node join returns when the new node is up, although its heartbeats were lost at first", async () => {
    await withLab({ hosts: 2, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab, { nodes: ["n1"] });
      const n2 = lab.host("n2");
      const rule = `type filter hook input priority 0; udp dport ${PORT_FIRST}-${PORT_FIRST + 1} drop;`;
      await sh(n2, `nft 'table inet test { chain input { ${rule} }; }'`);
      const healLater = async (): Promise<void> => {
        await cluster.until("corosync runs on n2", async () => n2.processId(/corosync/) !== null);
        await sleep(5_000);
        await sh(n2, "nft delete table inet test");
      };
      const stateAfterJoin = async (): Promise<string> => {
        await cluster.join("n1", "n2");
        return (await cluster.api("n1").get<NodeView>("/v1/nodes/n2")).state;
      };
      const [state] = await Promise.all([stateAfterJoin(), healLater()]);
      assert.equal(state, "Up");
    });
  });

  test("one that was down while another was added comes back, and all four are together", async (context) => {
    await withLab({ hosts: 4, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab, { nodes: ["n1", "n2", "n3"] });
      await cluster.muster("n3", "node", "stop");
      await cluster.untilUp("n1", 2);
      await cluster.join("n1", "n4");
      await cluster.untilUp("n1", 3);
      const { epoch } = (await cluster.view("n1"))!;
      await cluster.muster("n3", "node", "start");
      await cluster.untilUp("n1", 4);
      // A busy machine loses tokens of its own: how many views it took is logged, not asserted.
      context.diagnostic(`${(await cluster.view("n1"))!.epoch - epoch} views until all were together`);
    });
  });

  test("a dry run of joining, stopping, cleaning and starting prints the plan, and changes nothing", async () => {
    await withLab({ hosts: 2, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab, { nodes: ["n1"] });
      const dry = <Facts>(host: string, ...args: string[]): Promise<Facts & { readonly steps: readonly string[] }> =>
        cluster.json(host, ...args, "--dry-run");
      const running = await cluster.refused("n1", "node", "start", "--dry-run");
      assert.equal(running.code, "MUSTER_SERVICE_RUNS");
      const alone = await dry<{ readonly runs: boolean; readonly plan: unknown }>("n1", "node", "stop");
      assert.deepEqual([alone.runs, alone.plan], [true, null]);
      const { token } = await cluster.json<{ readonly token: string }>("n1", "node", "token");
      const joining = await dry<{ readonly cluster: string; readonly answeredBy: string }>("n2", "node", "join", token);
      assert.equal(joining.cluster, "lab");
      assert.match(joining.answeredBy, /^https:.*:3343$/);
      assert.equal((await cluster.refused("n2", "node", "stop")).code, "MUSTER_NOT_MEMBER");
      await cluster.muster("n2", "node", "join", token);
      await cluster.untilUp("n1", 2);
      await cluster.muster("n1", "group", "create", "web");
      await cluster.muster(
        "n1",
        "resource",
        "create",
        "program",
        "--group",
        "web",
        "--type",
        "Generic Application",
        "CommandLine=sleep 1000",
      );
      await cluster.muster("n1", "group", "online", "web");
      const { ownerNode } = await cluster.untilOnline("n1", "web");
      const other = ownerNode === "n1" ? "n2" : "n1";
      const stopping = await dry<{ readonly roles: readonly string[]; readonly plan: Plan }>(
        ownerNode!,
        "node",
        "stop",
      );
      assert.deepEqual(
        [stopping.roles, stopping.plan.moves.map(({ group, to }) => [group, to])],
        [["web"], [["web", other]]],
      );
      assert.match(await cluster.muster(ownerNode!, "node", "stop", "--dry-run"), /ROLE +FROM +TO/);
      assert.equal((await dry<{ readonly runs: boolean }>(other, "node", "reset")).runs, true);
      assert.equal((await cluster.group("n1", "web")).ownerNode, ownerNode);
      assert.equal((await cluster.view("n1"))!.nodesUp, 2);
      await cluster.muster(ownerNode!, "node", "stop");
      assert.equal((await cluster.untilOnline(other, "web", { notOn: ownerNode! })).ownerNode, other);
      assert.equal((await dry<{ readonly node: string }>(ownerNode!, "node", "start")).node, ownerNode);
      const metrics: string[] = [];
      for await (const part of cluster.api(other).text("/metrics", {})) metrics.push(part);
      const samples = samplesOf(metrics.join(""));
      const own = `{cluster="lab",node="${other}"`;
      assert.deepEqual(
        [
          samples.get(`muster_view_active${own}}`),
          samples.get(`muster_lease_open${own}}`),
          samples.get(`muster_groups${own},state="Online"}`),
          samples.get(`muster_nodes${own},state="Down"}`),
        ],
        [1, 1, 1, 1],
      );
      assert.ok(samples.get(`muster_lease_margin_minimum_seconds${own}}`)! > 0);
    });
  });

  test("a forced and a prevented start are handed to what supervises the service", async () => {
    await withLab({ hosts: 3, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab);
      // In the place of systemd, whose units have no arguments.
      const unit =
        `case "$1" in cat) exit 0;; start) echo "$*" >> /run/fake/told; setsid ${process.execPath} ` +
        `--disable-warning=ExperimentalWarning ${MUSTER} service run >> /run/fake/journal 2>&1 < /dev/null & ` +
        "exit 0;; *) exit 3;; esac";
      const supervise = async (name: string): Promise<void> => {
        const { code, stderr } = await lab
          .host(name)
          .run(
            [
              "sh",
              "-ec",
              "mkdir -p /run/fake /run/systemd/system && cat > /run/fake/systemctl && chmod +x /run/fake/systemctl",
            ],
            { input: `#!/bin/sh\n${unit}\n` },
          );
        assert.equal(code, 0, stderr);
      };
      const start = async (name: string, ...args: string[]): Promise<void> => {
        const { code, stderr } = await lab
          .host(name)
          .run(
            [
              "sh",
              "-ec",
              `PATH=/run/fake:$PATH exec ${process.execPath} --disable-warning=ExperimentalWarning ${MUSTER} ` +
                `node start ${args.join(" ")}`,
            ],
            { timeoutMs: 90_000 },
          );
        assert.equal(code, 0, stderr);
      };
      const read = async (name: string, path: string): Promise<string> =>
        (await lab.host(name).run(["cat", path])).stdout;
      const isAsked = (name: string): boolean => existsSync(join(lab.host(name).stateDirectory, "start-once.json"));
      for (const name of ["n1", "n2"]) await supervise(name);
      await cluster.muster("n2", "node", "stop");
      await cluster.untilUp("n1", 2);
      await lab.powerOff("n1", "n3");
      await start("n2", "--prevent-quorum");
      assert.ok(isAsked("n2"), "it is in no view yet");
      await lab.kill("n2", "service run", "SIGKILL");
      await start("n2");
      assert.ok(!isAsked("n2"), "who asks for a common start gets one");
      await cluster.muster("n2", "node", "stop");
      await start("n2", "--force-quorum");
      await cluster.until("n2 serves alone", async () => (await cluster.view("n2"))?.state === "Active");
      assert.equal((await cluster.api("n2").get<QuorumView>("/v1/quorum")).forced, true);
      assert.ok(!isAsked("n2"));
      assert.deepEqual(
        (await read("n2", "/run/fake/told")).trim().split("\n"),
        Array.from({ length: 3 }, () => "start muster.service"),
      );
      assert.match(await read("n2", "/run/fake/journal"), /join[^]*force/);
    });
  });

  test("a node is joined over ssh, and its token appears in no command line", async () => {
    await withLab({ hosts: 2, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab, { nodes: ["n1"] });
      const { address, options } = await letIn(lab, "n1", "n2");
      const refused = await cluster.refused(
        "n1",
        "node",
        "add",
        address,
        "--ssh-option",
        ...options,
        "IdentityFile=/run/none",
      );
      assert.ok(refused.message.includes(address));
      const output = await cluster.muster(
        "n1",
        "node",
        "add",
        address,
        "--ssh-option",
        ...options,
        "IdentityFile=/run/ssh/client",
      );
      await cluster.untilUp("n1", 2);
      assert.doesNotMatch(output, /muster-join|token/i);
      assert.equal((await lab.host("n2").run(["cat", "/run/ssh/words"])).stdout.trim(), "node join -");
    });
  });
});
