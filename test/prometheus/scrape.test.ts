import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";

const packaged = (path: string): string => fileURLToPath(new URL(`../../packaging/${path}`, import.meta.url));
const RULES = packaged("prometheus/rules.yml");
const DASHBOARD = packaged("grafana/muster.json");
const RULE_COUNT = readFileSync(RULES, "utf8").match(/- alert:/g)!.length;

const shared = mkdtempSync(join(tmpdir(), "muster-prometheus-"));
after(() => rmSync(shared, { recursive: true }));

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}

/** The configuration that docs/how-to/prometheus.md shows. */
const configuration = (targets: readonly string[]): string => `
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [${RULES}]
scrape_configs:
  - job_name: muster
    scheme: https
    authorization: { credentials_file: /tmp/token }
    tls_config: { ca_file: /var/lib/muster/authority.pem }
    static_configs: [{ targets: [${targets.join(", ")}] }]
`;

test("Prometheus reads the nodes, loads the rules, and answers every question of the dashboard", async () => {
  await withLab({ hosts: 2, visible: [shared] }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    const host = lab.host("n1");
    mkdirSync(join(shared, "witness"));
    await cluster.muster("n1", "witness", "set", "fileShare", `SharePath=${join(shared, "witness")}`);
    await cluster.muster("n1", "role", "create", "web", "--", "/bin/sleep", "1000000");
    await cluster.muster("n1", "user", "create", "prometheus", "--access", "read");
    const token = await cluster.muster("n1", "user", "token", "prometheus");
    const write = (path: string, input: string) => host.run(["sh", "-c", `cat > ${path}`], { input });
    await write("/tmp/token", token.trim());
    await write("/tmp/prometheus.yml", configuration(["10.77.0.1:3343", "10.77.0.2:3343"]));
    const checked = await host.run(["promtool", "check", "config", "/tmp/prometheus.yml"]);
    assert.equal(checked.code, 0, checked.stdout + checked.stderr);
    const args = ["--config.file=/tmp/prometheus.yml", "--storage.tsdb.path=/tmp/prometheus"];
    host.spawn(["prometheus", ...args, "--web.listen-address=127.0.0.1:9090"], { stdio: "ignore" });

    const ask = async <Data>(path: string, ...fields: readonly string[]): Promise<Data> => {
      const data = fields.flatMap((field) => ["--data-urlencode", field]);
      const { stdout, stderr } = await host.run(["curl", "-sS", "-G", `http://127.0.0.1:9090/api/v1/${path}`, ...data]);
      const answer = JSON.parse(stdout || "{}") as { readonly status?: string; readonly data: Data };
      assert.equal(answer.status, "success", stdout + stderr);
      return answer.data;
    };
    const values = async (query: string): Promise<readonly string[]> =>
      (await ask<{ result: readonly { value: [number, string] }[] }>("query", `query=${query}`)).result.map(
        ({ value }) => value[1],
      );
    const isReady = ["curl", "-sf", "http://127.0.0.1:9090/-/ready"];
    await cluster.until("Prometheus runs", async () => (await host.run(isReady)).code === 0);
    await cluster.until("both nodes are read", async () => (await values("muster_view_active == 1")).length === 2);

    const { panels } = JSON.parse(readFileSync(DASHBOARD, "utf8")) as { readonly panels: readonly Panel[] };
    const queries = panels.flatMap(({ title, targets }) => targets.map(({ expr }) => ({ title, expr })));
    assert.ok(queries.length > 15);
    for (const { title, expr } of queries) {
      const query = expr.replaceAll("$cluster", ".*").replaceAll("$__rate_interval", "1m");
      // This cluster has none of these objects, so Prometheus only has to accept the query.
      if (/muster_(cluster_disk|disk_copy|replica|volume|vm|nlb|update_failed|resource_condition)/.test(expr))
        await values(query);
      else await cluster.until(`'${title}' has data: ${query}`, async () => (await values(query)).length > 0);
    }

    type Rules = { readonly groups: readonly { readonly rules: readonly { readonly health: string }[] }[] };
    await cluster.until("every rule was looked at", async () => {
      const { groups } = await ask<Rules>("rules");
      return groups.flatMap(({ rules }) => rules).filter(({ health }) => health === "ok").length === RULE_COUNT;
    });
    // A role that is away is counted with how long that was.
    await cluster.muster("n1", "role", "restart", "web");
    await cluster.until(
      "the outage",
      async () => (await values("max(muster_group_last_outage_seconds) > 0")).length > 0,
    );
  });
});
