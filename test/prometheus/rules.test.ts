import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { createProgram } from "../../src/cli/program.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import { isConditionKind } from "../../src/model/status/conditions.ts";

/** The alert rules of the package, judged by Prometheus' own tool. */

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const RULES = ["rules.yml", "nlb-rules.yml"].map((name) => join(ROOT, "packaging/prometheus", name));
/** A series that has been there, and is gone. */
const GONE = "1 1 1 stale";

interface Rule {
  readonly alert: string;
  readonly for: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly command: string };
}

type Series = Readonly<Record<string, string>>;

const own = '{cluster="shop",node="n1"';
const [UP_1, UP_2] = ['up{job="muster",instance="n1"}', 'up{job="muster",instance="n2"}'];
const [HOST_1, HOST_2] = ['{cluster="www",instance="h1"', '{cluster="www",instance="h2"'];
const CONDITION = 'muster_resource_condition{cluster="shop",role="guest",resource="machine"';
const BACKUP = '{cluster="shop",role="web",backup_job="nightly"}';
const AT_REST: Series = {
  [UP_1]: "1",
  [UP_2]: "1",
  'up{job="printers",instance="p1"}': "0",
  [`muster_cluster_disk_free_bytes${own},disk="data"}`]: "500",
  [`muster_cluster_disk_size_bytes${own},disk="data"}`]: "1000",
  'muster_disk_copy_complete{cluster="shop",disk="data",member="n2"}': "1",
  'muster_replica_complete{cluster="shop",role="orders",member="n2"}': "1",
  'muster_replica_synchronous{cluster="shop",role="orders",member="n2"}': "1",
  'muster_replica_lag_seconds{cluster="shop",role="orders",member="n2"}': "0",
  'muster_replica_complete{cluster="shop",role="orders",member="n3"}': "0",
  'muster_replica_synchronous{cluster="shop",role="orders",member="n3"}': "0",
  'muster_volume_free_ratio{cluster="shop",volume="vms"}': "0.5",
  'muster_volume_wanted{cluster="shop",volume="vms"}': "1",
  'muster_volume_state{cluster="shop",volume="vms",member="n2",state="Active"}': "1",
  'muster_volume_wanted{cluster="shop",volume="idle"}': "0",
  'muster_volume_state{cluster="shop",volume="idle",member="n2",state="Active"}': "0",
  'muster_iscsi_disk_failed{cluster="shop",role="san",target="t",disk="d"}': "0",
  'muster_vm_moving{cluster="shop",role="guest"}': "0",
  'muster_vm_restart_pending{cluster="shop",role="guest"}': "0",
  [`muster_backup_failed${BACKUP}`]: "0",
  [`muster_backup_overdue${BACKUP}`]: "0",
  'muster_backup_target_damaged{cluster="shop",target="nas"}': "0",
  'muster_backup_verification_failed{cluster="shop",target="nas"}': "0",
  'muster_update_failed{cluster="shop"}': "0",
  'muster_update_running{cluster="shop"}': "0",
  [`muster_nlb_member${HOST_1}}`]: "1",
  [`muster_nlb_member${HOST_2}}`]: "1",
  [`muster_nlb_lease_open${HOST_1}}`]: "1",
  [`muster_nlb_lease_open${HOST_2}}`]: "0",
  [`muster_nlb_rule_healthy${HOST_1},rule="80"}`]: "1",
  [`muster_nlb_health${HOST_1},level="broken"}`]: "0",
  [`muster_nlb_converged${HOST_1}}`]: "1",
  [`muster_nlb_convergences_total${HOST_1}}`]: "3",
  'node_textfile_mtime_seconds{instance="h1",file="/var/lib/muster-nlb.prom"}': "0+300",
  [`muster_view_active${own}}`]: "1",
  'muster_view_active{cluster="shop",node="n2"}': "1",
  'muster_group_wanted{cluster="shop",role="web"}': "1",
  'muster_group_online{cluster="shop",role="web"}': "1",
  'muster_group_wanted{cluster="shop",role="idle"}': "0",
  'muster_group_online{cluster="shop",role="idle"}': "0",
  'muster_node_up{cluster="shop",member="n2"}': "1",
  'muster_node_paused{cluster="shop",member="n2"}': "0",
  [`muster_health${own},level="broken"}`]: "0",
  [`muster_health${own},level="atRisk"}`]: "0",
  [`muster_node_problem${own},problem="disk"}`]: "0",
  [`muster_witness_up${own},kind="daemon"}`]: "1",
  'muster_group_failovers{cluster="shop",role="web"}': "0",
  'muster_group_failovers_allowed{cluster="shop",role="web"}': "1",
  [`muster_group_outages_total${own},role="web"}`]: "0",
  'muster_network_up{cluster="shop",network="Network 1"}': "1",
  [`muster_disk_free_bytes${own}}`]: "900",
  [`muster_disk_size_bytes${own}}`]: "1000",
  [`muster_on_hold${own}}`]: "0",
  [`muster_lease_margin_minimum_seconds${own}}`]: "0.5",
  [`muster_lease_length_seconds${own}}`]: "0.8",
  [`muster_node_info${own},version="1"}`]: "1",
};

function allGone(prefix: string): Series {
  return Object.fromEntries(Object.keys(AT_REST).flatMap((name) => (name.startsWith(prefix) ? [[name, GONE]] : [])));
}

/** The case of a rule that names all labels of one series. */
function withValue(series: string, value: string): [changes: Series, labels: Series] {
  const labels = [...series.matchAll(/(\w+)="(.*?)"/g)].map(([, name, text]) => [name!, text!] as const);
  return [{ [series]: value }, Object.fromEntries(labels)];
}

/** What makes each rule fire, and the labels that it names. */
const CASES: Readonly<Record<string, readonly [changes: Series, labels: Series]>> = {
  MusterClusterSilent: [{ ...allGone("muster_"), [UP_1]: "0", [UP_2]: "0" }, { job: "muster" }],
  MusterNodeSilent: [{ [UP_2]: "0" }, { job: "muster", instance: "n2" }],
  MusterNotScraped: [{ [UP_1]: GONE, [UP_2]: GONE }, {}],
  MusterClusterDiskFull: [
    { [`muster_cluster_disk_free_bytes${own},disk="data"}`]: "90" },
    { cluster: "shop", disk: "data" },
  ],
  MusterDiskCopyIncomplete: withValue('muster_disk_copy_complete{cluster="shop",disk="data",member="n2"}', "0"),
  MusterDiskCopyBroken: withValue(
    'muster_disk_copy_state{cluster="shop",disk="data",member="n2",state="Refused"}',
    "1",
  ),
  MusterReplicaIncomplete: withValue('muster_replica_complete{cluster="shop",role="orders",member="n2"}', "0"),
  MusterReplicaLagging: withValue('muster_replica_lag_seconds{cluster="shop",role="orders",member="n2"}', "90"),
  MusterVolumeFull: withValue('muster_volume_free_ratio{cluster="shop",volume="vms"}', "0.05"),
  MusterVolumeNotActive: [
    { 'muster_volume_state{cluster="shop",volume="vms",member="n2",state="Active"}': "0" },
    { cluster: "shop", volume: "vms", member: "n2" },
  ],
  MusterIscsiDiskFailed: withValue('muster_iscsi_disk_failed{cluster="shop",role="san",target="t",disk="d"}', "1"),
  MusterRoleUnreachable: withValue('muster_role_reachable{cluster="shop",role="web"}', "0"),
  MusterResourceOutOfOrder: withValue(`${CONDITION},kind="guestPaused"}`, "1"),
  MusterResourceCondition: withValue(`${CONDITION},kind="guestAsleep"}`, "1"),
  MusterVmMovingLong: withValue('muster_vm_moving{cluster="shop",role="guest"}', "1"),
  MusterVmRestartPending: withValue('muster_vm_restart_pending{cluster="shop",role="guest"}', "1"),
  MusterBackupFailed: withValue(`muster_backup_failed${BACKUP}`, "1"),
  MusterBackupTestFailed: withValue('muster_backup_test_failed{cluster="shop",role="db"}', "1"),
  MusterBackupOverdue: withValue(`muster_backup_overdue${BACKUP}`, "1"),
  MusterBackupTargetDamaged: withValue('muster_backup_target_damaged{cluster="shop",target="nas"}', "1"),
  MusterBackupVerificationFailed: withValue('muster_backup_verification_failed{cluster="shop",target="nas"}', "1"),
  MusterUpdateFailed: withValue('muster_update_failed{cluster="shop"}', "1"),
  MusterUpdateRunsLong: withValue('muster_update_running{cluster="shop"}', "1"),
  MusterNlbClusterSilent: [allGone("muster_nlb_"), { cluster: "www" }],
  MusterNlbHostSilent: [{ [`muster_nlb_member${HOST_2}}`]: GONE }, { cluster: "www", instance: "h2" }],
  MusterNlbMetricsOld: [
    { 'node_textfile_mtime_seconds{instance="h1",file="/var/lib/muster-nlb.prom"}': "0" },
    { instance: "h1" },
  ],
  MusterNlbNotServing: [{ [`muster_nlb_member${HOST_1}}`]: "0" }, { cluster: "www" }],
  MusterNlbRuleDown: [{ [`muster_nlb_rule_healthy${HOST_1},rule="80"}`]: "0" }, { cluster: "www", rule: "80" }],
  MusterNlbUnhealthy: [{ [`muster_nlb_health${HOST_1},level="broken"}`]: "1" }, { cluster: "www" }],
  MusterNlbNotConverged: [{ [`muster_nlb_converged${HOST_1}}`]: "0" }, { cluster: "www" }],
  MusterNlbFlapping: [{ [`muster_nlb_convergences_total${HOST_1}}`]: "0+2" }, { cluster: "www" }],
  MusterNoMajority: [
    { [`muster_view_active${own}}`]: "0", 'muster_view_active{cluster="shop",node="n2"}': "0" },
    { cluster: "shop" },
  ],
  MusterRoleNotOnline: [{ 'muster_group_online{cluster="shop",role="web"}': "0" }, { cluster: "shop", role: "web" }],
  MusterNodeDown: [{ 'muster_node_up{cluster="shop",member="n2"}': "0" }, { cluster: "shop", member: "n2" }],
  MusterNodeWithoutMajority: [{ [`muster_view_active${own}}`]: "0" }, { cluster: "shop", node: "n1" }],
  MusterNotWell: [{ [`muster_health${own},level="broken"}`]: "1" }, { cluster: "shop" }],
  MusterAtRisk: [{ [`muster_health${own},level="atRisk"}`]: "1" }, { cluster: "shop" }],
  MusterNodeProblem: [
    { [`muster_node_problem${own},problem="disk"}`]: "1" },
    { cluster: "shop", node: "n1", problem: "disk" },
  ],
  MusterWitnessDown: [{ [`muster_witness_up${own},kind="daemon"}`]: "0" }, { cluster: "shop", kind: "daemon" }],
  MusterLastFailover: [{ 'muster_group_failovers{cluster="shop",role="web"}': "1" }, { cluster: "shop", role: "web" }],
  MusterRoleMovesOften: [{ [`muster_group_outages_total${own},role="web"}`]: "0+1" }, { cluster: "shop", role: "web" }],
  MusterNetworkDown: [
    { 'muster_network_up{cluster="shop",network="Network 1"}': "0" },
    { cluster: "shop", network: "Network 1" },
  ],
  MusterDiskFull: [{ [`muster_disk_free_bytes${own}}`]: "40" }, { cluster: "shop", node: "n1" }],
  MusterOnHold: [{ [`muster_on_hold${own}}`]: "1" }, { cluster: "shop" }],
  MusterNodePaused: [{ 'muster_node_paused{cluster="shop",member="n2"}': "1" }, { cluster: "shop", member: "n2" }],
  MusterLeaseShort: [{ [`muster_lease_margin_minimum_seconds${own}}`]: "0.05" }, { cluster: "shop", node: "n1" }],
  MusterVersionsDiffer: [{ 'muster_node_info{cluster="shop",node="n2",version="2"}': "1" }, { cluster: "shop" }],
};

const groups = RULES.flatMap(
  (path) => (parse(readFileSync(path, "utf8")) as { readonly groups: readonly { readonly rules: Rule[] }[] }).groups,
);
const rules = groups.flatMap((group) => group.rules);
const fill = (text: string, labels: Series): string =>
  text.replace(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => labels[label] ?? "");

function promtool(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync("promtool", args, { encoding: "utf8" });
  assert.equal(status, 0, `${stdout}${stderr}`);
}

test("the rules are right, none fires at rest, and each does when it should, with its time", (context) => {
  promtool("check", "rules", ...RULES);
  const series = (changes: Series): unknown =>
    Object.entries({ ...AT_REST, ...changes }).map(([name, value]) => ({
      series: name,
      values: value === GONE ? value : `${value}x400`,
    }));
  assert.deepEqual(rules.map(({ alert }) => alert).sort(), Object.keys(CASES).sort());
  const tests = rules.map(({ alert, for: after, labels, annotations }) => {
    const [changes, named] = CASES[alert]!;
    const expected = {
      exp_labels: { ...labels, ...named },
      exp_annotations: Object.fromEntries(Object.entries(annotations).map(([name, text]) => [name, fill(text, named)])),
    };
    const at = [
      ...(after === "0m" ? [] : [{ eval_time: "0m", alertname: alert, exp_alerts: [] }]),
      { eval_time: "30h", alertname: alert, exp_alerts: [expected] },
    ];
    return { interval: "5m", input_series: series(changes), alert_rule_test: at };
  });
  const quiet = rules.map(({ alert }) => ({ eval_time: "30h", alertname: alert, exp_alerts: [] }));
  const directory = mkdtempSync(join(tmpdir(), "muster-rules-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "tests.yml");
  writeFileSync(
    file,
    JSON.stringify({
      rule_files: RULES,
      evaluation_interval: "5m",
      tests: [{ interval: "5m", input_series: series({}), alert_rule_test: quiet }, ...tests],
    }),
  );
  promtool("test", "rules", file);
});

test("every metric in the rules and the dashboard is one that is served", () => {
  const namesIn = (paths: readonly string[]): string[] =>
    paths.flatMap((path) => readFileSync(path, "utf8").match(/\bmuster_[a-z_]+/g) ?? []);
  const served = namesIn(globSync(join(ROOT, "src/**/{metrics/*,*metrics}.ts")));
  const used = namesIn([...RULES, join(ROOT, "packaging/grafana/muster.json")]);
  assert.deepEqual(
    used.filter((name) => !served.includes(name)),
    [],
  );
});

test("the rules name only conditions that exist", () => {
  const kinds = /kind=~"(.*?)"/.exec(readFileSync(RULES[0]!, "utf8"))![1]!.split("|");
  assert.deepEqual(kinds.filter(isConditionKind), kinds);
});

test("the command in each rule is one that this release has", () => {
  for (const { alert, annotations } of rules) {
    const [first, ...args] = parseCommandLine(fill(annotations.command, CASES[alert]![1]));
    assert.equal(first, "muster", alert);
    const program = createProgram();
    const silence = (command: typeof program): void => {
      command.action(() => undefined);
      for (const one of command.commands) silence(one);
    };
    for (const command of program.commands) silence(command);
    program.parse(args, { from: "user" });
  }
});
