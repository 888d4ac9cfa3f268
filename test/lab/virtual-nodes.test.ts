import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ValidationReport } from "../../src/model/validation.ts";
import { checkSafety } from "../support/safety.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { LabCluster } from "./support/cluster.ts";
import { checkHeartbeats, parseHeartbeats } from "./support/heartbeats.ts";
import { imitateVirtual } from "./support/virtual.ts";
import { withLab } from "./support/with-lab.ts";

/** Nodes that are virtual machines, and roles that require fencing (docs/how-to/virtual-nodes.md). */

const LOGS = ["/var/lib/muster/nodes/*/service.log"];
const NODE = `${process.execPath} --disable-warning=ExperimentalWarning`;
const PROGRAM = fileURLToPath(new URL("./support/programs/process-role.ts", import.meta.url));
const NOT_SAMPLED = IS_SAMPLE ? "not in the sample" : false;
const WITHOUT_AGENT = NOT_SAMPLED || (existsSync("/usr/sbin/fence_dummy") ? false : "needs Debian's fence-agents");

/** `guarded` requires fencing. `control` does not, and shows when an ordinary role fails over. */
class Roles {
  readonly #cluster: LabCluster;
  readonly #shared: string;

  constructor(cluster: LabCluster, shared: string) {
    this.#cluster = cluster;
    this.#shared = shared;
  }

  async create(): Promise<void> {
    const api = this.#cluster.api("n1");
    // After a cold start, no role is to wait merely because it prefers an absent node.
    await api.send("PATCH", "/v1/cluster", { body: { properties: { ClusterGroupWaitDelay: 0 } } });
    for (const name of ["guarded", "control"]) {
      const properties = { FailoverThreshold: 100, RequireFencing: name === "guarded" ? 1 : 0 };
      const CommandLine = `${NODE} ${PROGRAM} ${join(this.#shared, name)}`;
      await api.send("POST", "/v1/groups", { body: { name, properties, preferredOwners: ["n3"] } });
      await api.send("POST", "/v1/resources", {
        body: { name: `${name} program`, group: name, type: "Generic Application", privateProperties: { CommandLine } },
      });
      await api.send("POST", `/v1/groups/${name}/online`, { body: {} });
    }
  }

  /** Pauses n3 while it runs both roles, until `control` runs elsewhere. */
  async pauseOwner(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.untilUp("n1", 3);
    for (const name of ["guarded", "control"]) {
      if ((await cluster.untilOnline("n1", name)).ownerNode !== "n3")
        await cluster.api("n1").send("POST", `/v1/groups/${name}/move`, { body: { node: "n3" } });
      await cluster.untilOnline("n1", name, { on: "n3" });
      await this.untilRuns(name, (node) => node === "n3");
    }
    await cluster.lab.pause("n3");
    await cluster.lab.cut("n3");
    await this.untilRuns("control", (node) => node !== "n3");
  }

  async assertWaits(): Promise<void> {
    const { state, reason } = await this.#cluster.group("n1", "guarded");
    checkSafety("two owners", () => assert.deepEqual([state, this.#beats("guarded").at(-1)!.node], ["Pending", "n3"]));
    assert.equal(reason.command, "muster node declare-off n3");
  }

  async untilContinues(): Promise<void> {
    await this.untilRuns("guarded", (node) => node !== "n3");
    checkSafety("two owners", () => assert.deepEqual(checkHeartbeats(this.#beats("guarded")), []));
  }

  untilRuns(role: string, isWanted: (node: string) => boolean): Promise<void> {
    return this.#cluster.until(`${role} runs where it should`, async () => {
      const last = this.#beats(role).at(-1);
      return last !== undefined && isWanted(last.node);
    });
  }

  #beats(role: string): ReturnType<typeof parseHeartbeats> {
    const path = join(this.#shared, role);
    return existsSync(path) ? parseHeartbeats(readFileSync(path, "utf8")) : [];
  }
}

async function restartService(cluster: LabCluster, ...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => cluster.lab.powerOn(name)));
  await Promise.all(names.map((name) => cluster.try(name, "node", "start")));
}

test("a cluster on virtual machines gets the profile slow, unless one is named", async () => {
  await withLab({ hosts: 2, logs: LOGS }, async (lab) => {
    const cluster = new LabCluster(lab);
    imitateVirtual(lab, "n2");
    const planned = async (host: string, ...args: string[]): Promise<string> =>
      (await cluster.json<{ profile: string }>(host, "cluster", "create", "lab", "--dry-run", ...args)).profile;
    assert.equal(await planned("n1"), "standard");
    assert.equal(await planned("n2", "--profile", "standard"), "standard");
    const { stdout, stderr } = await cluster.try("n2", "cluster", "create", "lab", "--no-start");
    assert.match(stdout + stderr, /virtual machine \(kvm\).* the profile is slow/);
    const stored = readFileSync(join(lab.host("n2").stateDirectory, "cluster.json"), "utf8");
    assert.equal((JSON.parse(stored) as { host: { tokenMs: number } }).host.tokenMs, 2_500);
  });
});

test("a virtual node in a cluster with the profile standard", async (context) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-virtual-"));
  context.after(() => rmSync(shared, { recursive: true, force: true }));
  await withLab({ hosts: 3, visible: [shared], logs: LOGS }, async (lab) => {
    imitateVirtual(lab, "n3");
    const cluster = await LabCluster.create(lab);
    const roles = new Roles(cluster, shared);
    await roles.create();

    await context.test("a role that requires fencing waits until its paused node is back", async () => {
      await roles.pauseOwner();
      await roles.assertWaits();
      assert.match(await cluster.muster("n1", "node", "show", "n3"), /Machine: virtual \(kvm\)/);
      assert.equal((await cluster.nodes("n1"))[0]!.properties["Hypervisor"], "none");
      await roles.assertWaits();
      await lab.heal("n3");
      await lab.resume("n3");
      await roles.untilContinues();
    });

    await context.test("it also waits after the others restart, until declare-off", { skip: NOT_SAMPLED }, async () => {
      await roles.pauseOwner();
      await lab.powerOff("n1", "n2");
      await restartService(cluster, "n1", "n2");
      await cluster.untilUp("n1", 2);
      await cluster.untilOnline("n1", "control");
      await roles.assertWaits();
      await lab.powerOff("n3");
      await cluster.muster("n1", "node", "declare-off", "n3");
      await roles.untilContinues();
      await lab.heal("n3");
      await restartService(cluster, "n3");
    });

    await context.test(
      "with a fence agent, both roles start when it has switched the node off",
      { skip: WITHOUT_AGENT },
      async () => {
        const power = join(shared, "power");
        writeFileSync(power, "on");
        const agent = ["FenceAgent=fence_dummy", `FenceParameters=status_file=${power},delay=8`];
        await cluster.untilUp("n1", 3);
        await cluster.muster("n1", "node", "set", "n3", ...agent);
        const logOf = (name: string): string =>
          readFileSync(join(lab.host(name).stateDirectory, "nodes", name, "service.log"), "utf8");
        const logs = (): string[] => ["n1", "n2"].map(logOf);
        await cluster.until("the agent is trusted", async () => logs().every((log) => log.includes("that it is on")));
        const trustedMs = statSync(power).mtimeMs;
        await roles.pauseOwner();
        // The agent's delay outlasts the takeover wait.
        checkSafety("two owners", () => assert.ok(statSync(power).mtimeMs > trustedMs, "control has not waited"));
        await roles.untilContinues();
        // What the real switch does with the machine.
        await lab.powerOff("n3");
        await lab.heal("n3");
        await restartService(cluster, "n3");
      },
    );

    await context.test("validate warns, and its command resolves the warning", { skip: NOT_SAMPLED }, async () => {
      await cluster.untilUp("n1", 3);
      const findings = async () => {
        const report = JSON.parse((await cluster.try("n1", "validate", "--json")).stdout) as ValidationReport;
        return report.checks.find(({ id }) => id === "virtual-nodes")!.findings;
      };
      const [finding] = await findings();
      assert.match(finding!.text, /n3 \(kvm\)/);
      await cluster.muster("n1", ...finding!.command.split(" ").slice(1));
      await cluster.until("the warning is gone", async () => (await findings()).length === 0);
    });
  });
});
