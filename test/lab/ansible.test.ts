import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { withController } from "./support/ansible.ts";
import type { Controller, Outcome } from "./support/ansible.ts";

/** Follows docs/how-to/ansible.md with Debian's ansible-core, over ssh. */

const MUSTER = join(import.meta.dirname, "../../bin/muster.js");
const ALL = ["n1", "n2", "n3"];
const PASSWORD = "tiger-4711";
/** How every join token begins. */
const TOKEN = "muster-join-1.";
const PROGRAM = {
  type: "Generic Application",
  properties: { CommandLine: "sleep 1000000", Environment: [`DB_PASSWORD=${PASSWORD}`] },
};

async function startWitness({ client }: Lab) {
  const daemon = client.spawn([process.execPath, MUSTER, "witness", "serve", "--directory", "/run/witness"], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  const [, Fingerprint, AdmissionCode] = /Fingerprint=(\S+) AdmissionCode=(\S+)/.exec(
    String(await once(daemon.stdout!, "data")),
  )!;
  return {
    kind: "daemon",
    properties: { Address: `${client.addresses[0]!.ipv4}:3345`, Fingerprint, AdmissionCode: AdmissionCode! },
  };
}

async function openOffice({ lab, packageFile, runPlaybook }: Controller) {
  const witness = await startWitness(lab);
  const secrets = [PASSWORD, TOKEN, witness.properties.AdmissionCode];
  const checkSecrets = (text: string): void =>
    assert.deepEqual(
      text.split("\n").filter((line) => secrets.some((secret) => line.includes(secret))),
      [],
    );
  const own = (name: string): object => ({
    muster_networks: lab.host(name).addresses.map(({ ipv4 }) => ipv4),
    ...(name === "n3" ? { muster_apt_package: "muster" } : { muster_package_file: packageFile }),
  });
  const run = async (hosts: readonly string[], body: object, ...options: readonly string[]): Promise<Outcome> => {
    const outcome = await runPlaybook(Object.fromEntries(hosts.map((name) => [name, own(name)])), body, ...options);
    checkSecrets(outcome.output);
    return outcome;
  };
  const roles = { till: { "preferred-owners": ["n2"], resources: { "till-program": PROGRAM } } };
  const role = {
    role: "muster",
    muster_nodes: "{{ groups.office }}",
    muster_create_options: ["--profile", "slow"],
    // The test gets its new host by removing a node.
    muster_configuration: { name: "office", properties: { AddEvictDelay: "0s" }, witness, roles },
  };
  return {
    run,
    checkSecrets,
    role,
    ask: async (host: string, query: string) => JSON.parse(await sh(lab.host(host), `muster ${query} --json`)),
    isNode: async (host: string) =>
      (await lab.host(host).run(["test", "-e", "/var/lib/muster/cluster.json"])).code === 0,
  };
}

function expect({ changed, failed, summary }: Outcome, wanted: readonly string[]): void {
  assert.deepEqual({ changed, failed }, { changed: wanted, failed: [] }, summary);
}

const REFUSE_SSH = `nft 'add table inet ssh; add chain inet ssh in { type filter hook input priority 0; }
  add rule inet ssh in tcp dport 22 reject with tcp reset'`;

const DRAIN = {
  serial: 1,
  tasks: [
    { import_role: { name: "muster", tasks_from: "drain" } },
    { command: "muster role show till --json", register: "till", changed_when: false },
    { assert: { that: "ansible_check_mode or (till.stdout | from_json).ownerNode != inventory_hostname" } },
    { reboot: {} },
    { import_role: { name: "muster", tasks_from: "resume" } },
  ],
};

test("Ansible takes three empty hosts to a cluster with a role, and maintains it", (context) =>
  withController(async (controller) => {
    const { lab } = controller;
    const { run, role, ask, isNode, checkSecrets } = await openOffice(controller);
    const site = (hosts: readonly string[], ...options: readonly string[]) => run(hosts, { roles: [role] }, ...options);
    const states = async () => (await ask("n2", "node list")).map(({ state }: { state: string }) => state);

    await context.test("check mode reports the changes, and makes none", async () => {
      expect(await site(ALL, "--check", "--diff"), ALL);
      for (const host of lab.hosts) await sh(host, "! command -v muster");
    });
    await context.test("the first run installs, creates, joins and configures", async () => {
      expect(await site(ALL), ALL);
      assert.deepEqual(await states(), ["Up", "Up", "Up"]);
      assert.equal((await ask("n3", "role show till")).state, "Online");
      await until("the witness answers", async () => (await ask("n3", "witness show")).state === "Online");
    });
    await context.test("a second run changes nothing", async () => {
      expect(await site(ALL), []);
      expect(await site(ALL, "--check"), []);
    });
    await context.test("a serial playbook drains, reboots and resumes each node", async () => {
      const before = (await ask("n1", "role show till")).ownerNode;
      expect(await run(ALL, DRAIN, "--check"), ALL);
      assert.deepEqual(await states(), ["Up", "Up", "Up"]);
      expect(await run(ALL, DRAIN), ALL);
      assert.deepEqual(await states(), ["Up", "Up", "Up"]);
      const { state, ownerNode } = await ask("n1", "role show till");
      assert.deepEqual([state, ownerNode], ["Online", before]);
    });
    await context.test("a new host creates no cluster while the nodes are unreachable", async () => {
      await sh(lab.host("n2"), "muster node drain n1 && muster node remove n1");
      await until("n1 is reset", async () => !(await isNode("n1")));
      for (const name of ["n2", "n3"]) await sh(lab.host(name), REFUSE_SSH);
      for (const { failed, summary } of [await site(["n2", "n3", "n1"]), await site(ALL, "--limit", "n1")]) {
        assert.match(summary, /No cluster is created.*n2, n3/);
        assert.ok(failed.includes("n1"));
      }
      for (const name of ["n2", "n3"]) await sh(lab.host(name), "nft delete table inet ssh");
      assert.equal(await isNode("n1"), false);
    });
    await context.test("a new host joins, although it is listed first", async () => {
      expect(await site(ALL, "--check"), ["n1"]);
      expect(await run(ALL, { serial: 1, roles: [role] }), ["n1"]);
      assert.deepEqual(await states(), ["Up", "Up", "Up"]);
    });
    await context.test("the system logs have no secret", async () => {
      for (const host of lab.hosts) {
        const journal = await sh(host, "journalctl --no-pager --output export");
        assert.match(journal, /Invoked with state=(joined|created)/);
        checkSecrets(journal);
      }
    });
  }));
