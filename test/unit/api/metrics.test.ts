import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { clusterMetricsText } from "../../../src/api/metrics/index.ts";
import type { ClusterFigures } from "../../../src/api/metrics/index.ts";
import { createApi } from "../../../src/api/server.ts";
import type { LeaseView } from "../../../src/model/views.ts";
import { Reports } from "../../../src/service/validation/reports.ts";
import { samplesOf } from "./exposition.ts";
import { FacadeOfCore } from "./facade.ts";
import { addServers, confirmChanges, DOMAIN_RECORD } from "./servers.ts";

const TOKEN = "a-token";
const OWN = '{cluster="shop",node="n1"}';

const LEASE: LeaseView = {
  node: "n1",
  tokenMs: 500,
  waitingTokenMs: 500,
  leaseMs: 800,
  tickMs: 50,
  granularityMs: 4,
  holdMs: 900,
  permitMs: 1_000,
  permitHoldMs: 1_100,
  detectionMs: 1_000,
  gate: { open: true, leftMs: 700, owned: [], clustered: [], droppedPackets: 4 },
  margin: { minimumMs: 512, medianMs: 740, renewals: 256 },
  evidenceAgeMs: 30,
  epoch: 7,
  confirmed: 1_234,
  reopened: 1,
  repairs: 2,
  realTime: { priority: 10, problems: [] },
  holds: [],
};

function figures(change: Partial<ClusterFigures> = {}): ClusterFigures {
  return {
    cluster: "shop",
    node: "n1",
    version: "1.2.3",
    status: { phase: "active", epoch: 7, members: ["n1", "n2"], orderer: "n1" },
    isLeased: true,
    lease: LEASE,
    links: [
      { peer: "n2", link: 0, isConnected: true },
      { peer: "n2", link: 1, isConnected: false },
    ],
    calls: [{ type: "Fax", entry: "isAlive", calls: 9, failed: 2, late: 1, totalMs: 1_500, longestMs: 400 }],
    level: "atRisk",
    events: new Map([["error", 3]]),
    findings: ["disk"],
    tasks: [{ name: "schedule of backups", failures: 3, isFailing: true }],
    readinessAgeMs: 1_500,
    validation: null,
    clusterDisks: [{ name: "data", freeBytes: 1, sizeBytes: 2 }],
    process: { memoryBytes: 1_000, processorS: 1.5, startedAtS: 1_700_000_000 },
    disk: { freeBytes: 10, sizeBytes: 100 },
    view: null,
    ...change,
  };
}

describe("metrics of the cluster", () => {
  test("how the calls into each resource type went", () => {
    const text = clusterMetricsText(figures());
    const of = '{cluster="shop",node="n1",type="Fax",call="isAlive"}';
    for (const line of [
      `muster_type_calls_total${of} 9`,
      `muster_type_calls_failed_total${of} 2`,
      `muster_type_calls_late_total${of} 1`,
      `muster_type_calls_seconds_total${of} 1.5`,
      `muster_type_calls_longest_seconds${of} 0.4`,
    ])
      assert.ok(text.split("\n").includes(line), line);
  });

  test("the lease, its margin in seconds, the gate, the view and the links", () => {
    const samples = samplesOf(clusterMetricsText(figures()));
    const own = (name: string): number | undefined => samples.get(name + OWN);
    assert.deepEqual(
      [
        own("muster_lease_open"),
        own("muster_lease_length_seconds"),
        own("muster_lease_margin_minimum_seconds"),
        own("muster_lease_margin_median_seconds"),
        own("muster_lease_evidence_age_seconds"),
      ],
      [1, 0.8, 0.512, 0.74, 0.03],
    );
    assert.deepEqual(
      [
        own("muster_lease_renewals_total"),
        own("muster_lease_reopened_total"),
        own("muster_gate_repairs_total"),
        own("muster_gate_dropped_packets_total"),
      ],
      [1_234, 1, 2, 4],
    );
    assert.deepEqual([own("muster_view_active"), own("muster_view_epoch"), own("muster_view_members")], [1, 7, 2]);
    assert.equal(samples.get('muster_engine_link_up{cluster="shop",node="n1",peer="n2",link="0"}'), 1);
    assert.equal(samples.get('muster_engine_link_up{cluster="shop",node="n1",peer="n2",link="1"}'), 0);
    assert.equal(samples.get('muster_events_total{cluster="shop",node="n1",level="error"}'), 3);
    assert.equal(samples.get('muster_node_problem{cluster="shop",node="n1",problem="disk"}'), 1);
    assert.equal(samples.get('muster_node_problem{cluster="shop",node="n1",problem="clock"}'), 0);
    assert.equal(own("muster_disk_free_bytes"), 10);
    assert.equal(samples.get('muster_health{cluster="shop",node="n1",level="atRisk"}'), 1);
    assert.equal(samples.get('muster_health{cluster="shop",node="n1",level="well"}'), 0);
    assert.equal(samples.get('muster_node_info{cluster="shop",node="n1",version="1.2.3"}'), 1);
  });

  test("a node whose lease has lapsed reports that it is closed; one that needs no lease omits the metric", () => {
    const closed = samplesOf(
      clusterMetricsText(figures({ lease: null, status: { phase: "waiting", reason: "n2 is not there" } })),
    );
    assert.deepEqual([closed.get(`muster_lease_open${OWN}`), closed.get(`muster_view_active${OWN}`)], [0, 0]);
    assert.deepEqual(
      [closed.has(`muster_lease_margin_minimum_seconds${OWN}`), closed.has(`muster_view_epoch${OWN}`)],
      [false, false],
    );
    assert.equal(
      samplesOf(
        clusterMetricsText(figures({ lease: { ...LEASE, gate: { ...LEASE.gate!, open: false }, margin: null } })),
      ).get(`muster_lease_open${OWN}`),
      0,
    );
    assert.doesNotMatch(
      clusterMetricsText(figures({ isLeased: false, lease: null, links: null })),
      /muster_(lease|gate|engine_link)/,
    );
  });

  test("names of all kinds stay whole", () => {
    assert.match(clusterMetricsText(figures({ cluster: 'a "b" \\ c\nd' })), /cluster="a \\"b\\" \\\\ c\\nd"/);
  });

  test("update runs and the last validation", async (context) => {
    const facade = new FacadeOfCore();
    const directory = mkdtempSync(join(tmpdir(), "muster-reports-"));
    context.after(() => rmSync(directory, { recursive: true }));
    facade.validationReports = new Reports(directory);
    const api = await createApi(facade, { token: TOKEN });
    context.after(() => api.close());
    const read = async (): Promise<(number | undefined)[]> => {
      const { body } = await api.inject({ url: "/metrics", headers: { authorization: `Bearer ${TOKEN}` } });
      const names = ["update_running", "update_failed"].map((name) => `muster_${name}{cluster="test"}`);
      return [...names.map((name) => samplesOf(body).get(name)), body.match(/^muster_validation_checks/gm)?.length];
    };
    assert.deepEqual(await read(), [0, undefined, undefined]);
    await facade.command({ verb: "update.run" });
    assert.deepEqual(await read(), [1, undefined, undefined]);
    await facade.command({ verb: "operation.finish", id: 1, status: "failed", result: "No." });
    await (await facade.validation()).run({});
    assert.deepEqual(await read(), [0, 1, 5]);
  });

  test("whether another node reaches a role, once that is known", async (context) => {
    const facade = new FacadeOfCore({ nodes: 2 });
    const api = await createApi(facade, { token: TOKEN });
    context.after(() => api.close());
    const create = { verb: "resource.create", group: "web" } as const;
    await facade.command({ verb: "group.create", name: "web" });
    await facade.command({ ...create, name: "a", type: "IP Address", privateProperties: { Address: "10.0.0.9" } });
    const privateProperties = { CommandLine: "server", Port: 80 };
    await facade.command({ ...create, name: "p", type: "Generic Application", privateProperties });
    await facade.command({ verb: "group.online", group: "web" });
    const seen = [];
    for (const outcome of ["silent", "open", "silent"] as const) {
      facade.reportClientChecks(outcome);
      const { body } = await api.inject({ url: "/metrics", headers: { authorization: `Bearer ${TOKEN}` } });
      seen.push(samplesOf(body).get('muster_role_reachable{cluster="test",role="web"}'));
    }
    assert.deepEqual(seen, [undefined, 1, 0]);
  });

  test("shares, iSCSI targets and the domain", async (context) => {
    const facade = new FacadeOfCore();
    const api = await createApi(facade, { token: TOKEN });
    context.after(() => api.close());
    (await addServers(facade))();
    const read = async (): Promise<(number | undefined)[]> => {
      const { body } = await api.inject({ url: "/metrics", headers: { authorization: `Bearer ${TOKEN}` } });
      return [
        'file_server_nodes{cluster="test",role="files"}',
        'share_online{cluster="test",role="files",share="docs",protocol="smb"}',
        'iscsi_target_online{cluster="test",role="san",target="db"}',
        'iscsi_disk_failed{cluster="test",role="san",target="db",disk="huge"}',
        'domain_password_changed_timestamp_seconds{cluster="test",domain="ad.example.org"}',
      ].map((name) => samplesOf(body).get(`muster_${name}`));
    };
    await facade.command({ verb: "share.add", role: "files", share: "docs", write: ["everyone"] });
    await facade.command({ verb: "iscsi.target-add", group: "san", target: "db", chapUser: "" });
    await facade.command({ verb: "iscsi.disk-add", group: "san", target: "db", disk: "huge", size: "2G" });
    assert.deepEqual(await read(), [1, 0, 0, 0, undefined]);
    await confirmChanges(facade);
    await facade.command(DOMAIN_RECORD);
    assert.deepEqual(await read(), [1, 1, 1, 1, 1_800_000_000]);
    for (const group of ["files", "san"]) await facade.command({ verb: "group.offline", group });
    assert.deepEqual(await read(), [0, 0, 0, 0, 1_800_000_000]);
  });

  test("shared volumes: the state on each node, and the space while it is known", async (context) => {
    const facade = new FacadeOfCore();
    const api = await createApi(facade, { token: TOKEN });
    context.after(() => api.close());
    const read = async (): Promise<(number | undefined)[]> => {
      const { body } = await api.inject({ url: "/metrics", headers: { authorization: `Bearer ${TOKEN}` } });
      const of = (name: string, labels = ""): number | undefined =>
        samplesOf(body).get(`muster_volume_${name}{cluster="test",volume="data"${labels}}`);
      const states = ["Active", "Unavailable"].map((state) => of("state", `,member="n2",state="${state}"`));
      return [...states, of("maintenance"), of("size_bytes"), of("free_ratio")];
    };
    await facade.addVolume();
    assert.deepEqual(await read(), [1, 0, 0, 4_096, 0.25]);
    await facade.command({ verb: "resource.offline", resource: "data volume server" });
    facade.followVolumes();
    assert.deepEqual(await read(), [0, 1, 1, undefined, undefined]);
  });

  test("over the API: roles, resources, nodes and votes by state, and nothing of a property", async (context) => {
    const facade = new FacadeOfCore();
    const api = await createApi(facade, { token: TOKEN });
    context.after(() => api.close());
    const headers = { authorization: `Bearer ${TOKEN}` };
    await facade.command({ verb: "group.create", name: "web" });
    await facade.command({
      verb: "resource.create",
      name: "program",
      group: "web",
      type: "Generic Application",
      privateProperties: { CommandLine: "serve --password hush" },
    });
    await facade.command({ verb: "group.create", name: "idle" });
    await facade.command({ verb: "group.online", group: "web" });
    const get = () => api.inject({ method: "GET", url: "/metrics", headers });
    const answer = await get();
    assert.equal(answer.statusCode, 200);
    assert.match(String(answer.headers["content-type"]), /^text\/plain; version=0\.0\.4/);
    assert.doesNotMatch(answer.body, /hush|a-token/);
    const samples = samplesOf(answer.body);
    const own = (name: string, state?: string): number | undefined =>
      samples.get(`${name}{cluster="test",node="n1"${state === undefined ? "" : `,state="${state}"`}}`);
    assert.deepEqual(
      [own("muster_groups", "Online"), own("muster_groups", "Offline"), own("muster_groups", "Failed")],
      [1, 1, 0],
    );
    assert.deepEqual(
      [
        own("muster_resources", "Online"),
        own("muster_resources", "Failed"),
        own("muster_nodes", "Up"),
        own("muster_nodes", "Down"),
      ],
      [1, 0, 3, 0],
    );
    assert.deepEqual(
      [
        samples.get('muster_group_online{cluster="test",role="web"}'),
        samples.get('muster_group_online{cluster="test",role="idle"}'),
        samples.get('muster_node_up{cluster="test",member="n3"}'),
      ],
      [1, 0, 1],
    );
    const owners = [...samples.keys()].filter((name) => name.startsWith("muster_group_owner{"));
    assert.ok(
      owners.some((name) => /role="web",member="n[123]"/.test(name)),
      owners.join("\n"),
    );
    assert.equal(samples.get('muster_group_wanted{cluster="test",role="idle"}'), 0);
    const names = [...samples.keys()];
    assert.deepEqual(
      names.filter((name) => name.includes("group=")),
      [],
    );
    assert.ok(names.some((name) => name.startsWith('muster_resource_online{cluster="test",role="web",resource=')));
    assert.equal(samples.get('muster_node_votes{cluster="test",member="n3"}'), 1);
    assert.equal(own("muster_on_hold"), 0);
    assert.notEqual(own("muster_quorum_votes_needed"), undefined);
    assert.notEqual(own("muster_quorum_votes_held"), undefined);

    // What it knew last is no answer to how the cluster is.
    facade.status = { phase: "waiting", reason: "the others are not there" };
    const waiting = samplesOf((await get()).body);
    assert.equal(waiting.get('muster_view_active{cluster="test",node="n1"}'), 0);
    assert.deepEqual(
      [...waiting.keys()].filter((name) => /^muster_(groups|resources|nodes|quorum|node_up)/.test(name)),
      [],
    );
    facade.status = { phase: "left", reason: "between two lives" };
    assert.equal((await get()).statusCode, 200);
  });

  test("who may not read the cluster may not read its figures", async (context) => {
    const api = await createApi(new FacadeOfCore(), { token: TOKEN });
    context.after(() => api.close());
    assert.equal((await api.inject({ method: "GET", url: "/metrics" })).statusCode, 401);
    assert.equal(
      (await api.inject({ method: "GET", url: "/metrics", headers: { authorization: "Bearer other" } })).statusCode,
      401,
    );
  });
});
