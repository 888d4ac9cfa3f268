import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { createProgram } from "../../src/cli/program.ts";
import { parseCommandLine } from "../../src/model/command-line.ts";

/** The alert rules of the package, judged by Prometheus' own tool. */

const RULES = fileURLToPath(new URL("../../packaging/prometheus/rules.yml", import.meta.url));

interface Rule {
  readonly alert: string;
  readonly for: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly command: string };
}

type Series = Readonly<Record<string, string>>;

const own = '{cluster="shop",node="n1"';
const AT_REST: Series = {
  [`muster_view_active${own}}`]: "1",
  'muster_view_active{cluster="shop",node="n2"}': "1",
  'muster_group_wanted{cluster="shop",group="web"}': "1",
  'muster_group_online{cluster="shop",group="web"}': "1",
  'muster_group_wanted{cluster="shop",group="idle"}': "0",
  'muster_group_online{cluster="shop",group="idle"}': "0",
  'muster_node_up{cluster="shop",member="n2"}': "1",
  'muster_node_paused{cluster="shop",member="n2"}': "0",
  [`muster_health${own},level="broken"}`]: "0",
  [`muster_health${own},level="atRisk"}`]: "0",
  [`muster_node_problem${own},problem="disk"}`]: "0",
  [`muster_witness_up${own},kind="daemon"}`]: "1",
  'muster_group_failovers{cluster="shop",group="web"}': "0",
  'muster_group_failovers_allowed{cluster="shop",group="web"}': "1",
  [`muster_group_outages_total${own},group="web"}`]: "0",
  'muster_network_up{cluster="shop",network="Network 1"}': "1",
  [`muster_disk_free_bytes${own}}`]: "900",
  [`muster_disk_size_bytes${own}}`]: "1000",
  [`muster_on_hold${own}}`]: "0",
  [`muster_lease_margin_minimum_seconds${own}}`]: "0.5",
  [`muster_lease_length_seconds${own}}`]: "0.8",
  [`muster_node_info${own},version="1"}`]: "1",
};

/** What makes each rule fire, and the labels that it names. */
const CASES: Readonly<Record<string, readonly [changes: Series, labels: Series]>> = {
  MusterNoMajority: [
    { [`muster_view_active${own}}`]: "0", 'muster_view_active{cluster="shop",node="n2"}': "0" },
    { cluster: "shop" },
  ],
  MusterRoleNotOnline: [{ 'muster_group_online{cluster="shop",group="web"}': "0" }, { cluster: "shop", group: "web" }],
  MusterNodeDown: [{ 'muster_node_up{cluster="shop",member="n2"}': "0" }, { cluster: "shop", member: "n2" }],
  MusterNodeWithoutMajority: [{ [`muster_view_active${own}}`]: "0" }, { cluster: "shop", node: "n1" }],
  MusterNotWell: [{ [`muster_health${own},level="broken"}`]: "1" }, { cluster: "shop" }],
  MusterAtRisk: [{ [`muster_health${own},level="atRisk"}`]: "1" }, { cluster: "shop" }],
  MusterNodeProblem: [
    { [`muster_node_problem${own},problem="disk"}`]: "1" },
    { cluster: "shop", node: "n1", problem: "disk" },
  ],
  MusterWitnessDown: [{ [`muster_witness_up${own},kind="daemon"}`]: "0" }, { cluster: "shop", kind: "daemon" }],
  MusterLastFailover: [
    { 'muster_group_failovers{cluster="shop",group="web"}': "1" },
    { cluster: "shop", group: "web" },
  ],
  MusterRoleMovesOften: [
    { [`muster_group_outages_total${own},group="web"}`]: "0+1" },
    { cluster: "shop", group: "web" },
  ],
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

const { groups } = parse(readFileSync(RULES, "utf8")) as { readonly groups: readonly { readonly rules: Rule[] }[] };
const rules = groups.flatMap((group) => group.rules);
const fill = (text: string, labels: Series): string =>
  text.replace(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => labels[label] ?? "");

function promtool(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync("promtool", args, { encoding: "utf8" });
  assert.equal(status, 0, `${stdout}${stderr}`);
}

test("the rules are right, none fires at rest, and each does when it should, with its time", (context) => {
  promtool("check", "rules", RULES);
  const series = (changes: Series): unknown =>
    Object.entries({ ...AT_REST, ...changes }).map(([name, value]) => ({ series: name, values: `${value}x400` }));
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
      rule_files: [RULES],
      evaluation_interval: "5m",
      tests: [{ interval: "5m", input_series: series({}), alert_rule_test: quiet }, ...tests],
    }),
  );
  promtool("test", "rules", file);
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
