import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import type { Lab } from "../../src/lab/lab.ts";
import type { ValidationReport } from "../../src/model/validation.ts";
import { reportText } from "../../src/service/validation/rules/render.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import { LabCluster } from "./support/cluster.ts";
import { expectExit } from "./support/exits.ts";
import { ALL_UPDATERS, ON_HOSTS, ON_NODES, PREPARE } from "./support/mistakes.ts";
import type { Mistake } from "./support/mistakes.ts";
import { letIn } from "./support/ssh.ts";
import { withLab } from "./support/with-lab.ts";

const MUSTER = fileURLToPath(new URL("../../bin/muster.js", import.meta.url));
const NODES = ["n1", "n2", "n3"];
const GOAL_MS = 60_000;
/** `MISTAKES=PATTERN` chooses some. */
const CHOSEN = new RegExp(process.env["MISTAKES"] ?? "");
const FULL_RUN_ONLY = { skip: IS_SAMPLE && "only in the full run" };

type Validate = () => Promise<ValidationReport>;

async function shell(lab: Lab, hosts: readonly string[], script: string): Promise<string> {
  const muster = `muster() { ${process.execPath} --disable-warning=ExperimentalWarning ${MUSTER} "$@"; }\n`;
  let output = "";
  for (const host of hosts) {
    const { code, stdout, stderr } = await lab
      .host(host)
      .run(["sh", "-ec", muster + script], { timeoutMs: PATIENCE_MS });
    assert.equal(code, 0, `${host}$ ${script}\n${stderr}`);
    output += stdout;
  }
  return output;
}

const alarmsOf = ({ checks }: ValidationReport) =>
  checks.filter(({ findings }) => findings.length > 0).map(({ id }) => id);
const checkOf = ({ checks }: ValidationReport, id: string) => checks.find((check) => check.id === id)!;

/** The hosts of a lab have no systemd to ask about their time server. Everything else must really be checked. */
function assertHealthy(context: TestContext, report: ValidationReport): void {
  const open = report.checks.filter(({ outcome }) => outcome !== "passed" && outcome !== "notApplicable");
  assert.deepEqual(
    open.map(({ id, outcome }) => `${id} ${outcome}`),
    ["time-source notChecked"],
    reportText(report),
  );
  assert.deepEqual(checkOf(report, "links").notes, ["12 directions were tested."]);
  context.diagnostic(`validation took ${report.durationMs} ms; the goal is ${GOAL_MS} ms`);
  assert.ok(report.durationMs < GOAL_MS);
}

/** Nodes report some faults, and their end, only after seconds. */
async function untilReport(cluster: LabCluster, validate: Validate, holds: (report: ValidationReport) => boolean) {
  let report!: ValidationReport;
  await cluster.until(
    "the report is as expected",
    async () => holds((report = await validate())),
    () => reportText(report),
  );
  return report;
}

async function plantEach(context: TestContext, cluster: LabCluster, mistakes: readonly Mistake[], validate: Validate) {
  for (const mistake of (IS_SAMPLE ? sampleOf(mistakes) : mistakes).filter(({ name }) => CHOSEN.test(name))) {
    const {
      name,
      on = ["n3"],
      plant,
      undo,
      finds: [check, text],
      also = [],
      isSimulated,
    } = mistake;
    await context.test(`finds ${name}${isSimulated === true ? " (simulated)" : ""}`, async () => {
      const isFound = (report: ValidationReport) => checkOf(report, check).findings.some((one) => text.test(one.text));
      await shell(cluster.lab, on, plant);
      try {
        const isNodesOwn = check === "health";
        const report = await (isNodesOwn ? untilReport(cluster, validate, isFound) : validate());
        assert.ok(isFound(report), reportText(report));
        const unrelated = alarmsOf(report).filter((id) => ![check, "health", ...also].includes(id));
        assert.deepEqual(unrelated, [], reportText(report));
      } finally {
        await shell(cluster.lab, on, undo);
        await shell(cluster.lab, NODES, "ip neighbour flush all");
        await untilReport(cluster, validate, (report) => alarmsOf(report).length === 0);
      }
    });
  }
}

test("validation of three machines, and of their cluster", async (context) => {
  await withLab({ hosts: 3, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const cluster = new LabCluster(lab);
    await shell(lab, NODES, PREPARE);
    await letIn(lab, "n1", "n2");
    const { options } = await letIn(lab, "n1", "n3");
    const withOthers = [
      "--with",
      "n2,n3",
      "--ssh-option",
      ...options,
      "IdentityFile=/run/ssh/client",
      "AddressFamily=inet",
    ];
    const command = async (host: string, ...args: readonly string[]) => {
      const { code, stdout, stderr } = await cluster.try(host, "validate", ...args, "--json");
      assert.notEqual(stdout, "", stderr);
      return { code, ...(JSON.parse(stdout) as ValidationReport) };
    };
    const repairs = async (...args: readonly string[]): Promise<void> => {
      await shell(lab, ["n3"], ALL_UPDATERS.plant);
      assert.equal((await command("n1", "--fix", "--dry-run", ...args)).code, 1);
      const fixed = await command("n1", "--fix", ...args);
      assert.deepEqual([fixed.code, alarmsOf(fixed), fixed.resolved.length], [0, [], 3], reportText(fixed));
      assert.deepEqual(
        fixed.repairs.map(({ machine: computer, problem }) => [computer, problem]),
        Array.from({ length: 3 }, () => ["n3", null]),
      );
      await shell(lab, ["n3"], ALL_UPDATERS.undo);
    };

    await context.test("one machine alone does not pass what needs two", FULL_RUN_ONLY, async () => {
      const report = await command("n1");
      assert.deepEqual([report.code, report.cluster, alarmsOf(report)], [0, null, []]);
      assert.deepEqual(
        ["links", "sync-latency"].map((id) => checkOf(report, id).outcome),
        ["notChecked", "passed"],
      );
    });
    await context.test("healthy machines raise no alarm", async (inner) =>
      assertHealthy(inner, await command("n1", ...withOthers)),
    );
    if (!IS_SAMPLE) await plantEach(context, cluster, ON_HOSTS, () => command("n1", ...withOthers));
    await context.test("--fix repairs a machine over ssh", FULL_RUN_ONLY, () => repairs(...withOthers));
    await context.test("links with IPv6 only are tested", FULL_RUN_ONLY, async () => {
      await shell(
        lab,
        NODES,
        "ip -4 address flush dev eth1; ip address replace fd78::$(hostname | tr -d n)/64 dev eth1 nodad",
      );
      await shell(lab, ["n3"], "ip link set eth1 mtu 1400");
      const report = await command("n1", ...withOthers);
      await shell(lab, NODES, "ip link set eth1 mtu 1500; ip address add 10.78.0.$(hostname | tr -d n)/24 dev eth1");
      assert.deepEqual(alarmsOf(report), ["mtu"], reportText(report));
      assert.deepEqual(
        checkOf(report, "mtu").findings.map(({ key }) => key),
        ["mtu/fd78::/64/n3", "mtu/fd78::/64"],
      );
      assert.deepEqual(
        ["firewall", "duplicates"].map((id) => checkOf(report, id).outcome),
        ["passed", "notChecked"],
      );
    });

    await LabCluster.create(lab);
    await shell(lab, NODES, "printf '#!/bin/sh\\nexec sleep infinity\\n' > /etc/web.sh; chmod +x /etc/web.sh");
    await cluster.muster("n1", "role", "create", "web", "--", "/etc/web.sh");
    await cluster.api("n1").send("POST", "/v1/groups/web/move", { body: { node: "n2" } });
    await cluster.untilOnline("n1", "web", { on: "n2" });
    const validate: Validate = () =>
      cluster.api("n1").send("POST", "/v1/validations", { body: {}, timeoutMs: PATIENCE_MS });

    await context.test("a healthy cluster raises no alarm, and is not disturbed", async (inner) => {
      const { epoch } = (await cluster.view("n1"))!;
      const report = await command("n2", "--html", "/run/report.html");
      assertHealthy(inner, report);
      assert.deepEqual([report.code, report.cluster, (await cluster.view("n1"))!.epoch], [0, "lab", epoch]);
      assert.match(await shell(lab, ["n2"], "cat /run/report.html"), /<h1>Validation of cluster lab/);
    });
    await plantEach(context, cluster, ON_NODES, validate);
    await context.test("--fix repairs a node", FULL_RUN_ONLY, () => repairs());
    await context.test("reports are kept, and at most 20", FULL_RUN_ONLY, async () => {
      const { id } = await validate();
      const ids = (await cluster.muster("n1", "validate", "--list", "-o", "name")).trim().split("\n");
      assert.ok(ids[0] === id && ids.length <= 20, ids.join());
      assert.equal((await command("n1", "--report", id)).id, id);
    });
    await context.test("a node validates itself with other nodes over ssh", FULL_RUN_ONLY, async (inner) =>
      assertHealthy(inner, await command("n1", ...withOthers)),
    );
    await context.test(
      "--destructive needs consent and a healthy cluster, and measures",
      FULL_RUN_ONLY,
      async (inner) => {
        assert.match((await cluster.refused("n1", "validate", "--destructive", "n2")).message, /add --yes/);
        const dry = await command("n1", "--destructive", "n2", "--dry-run");
        assert.notEqual(checkOf(dry, "failover").outcome, "passed");
        const idle = checkOf(await command("n1", "--destructive", "n3", "--yes"), "failover");
        assert.match(idle.unchecked.join(), /n3 has no online role/);
        await cluster.muster("n1", "node", "pause", "n3");
        const refused = await command("n1", "--destructive", "n2", "--yes");
        assert.deepEqual([refused.code, checkOf(refused, "failover").outcome], [1, "notChecked"]);
        assert.equal((await cluster.group("n1", "web")).ownerNode, "n2");
        await cluster.muster("n1", "node", "resume", "n3");
        expectExit(cluster.host("n2"));
        const report = await command("n2", "--destructive", "n2", "--yes");
        const { outcome, notes } = checkOf(report, "failover");
        inner.diagnostic(notes.join(" "));
        assert.deepEqual([report.code, outcome], [0, "passed"], reportText(report));
        const { ownerNode } = await cluster.untilOnline("n1", "web", { notOn: "n2" });
        assert.match(notes.join(" "), new RegExp(`n2 was declared down .* 'web' was online on ${ownerNode} after`));
      },
    );
  });
});
