import assert from "node:assert/strict";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { shWith } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { addPackages, SERVER_LOGS, startServer, writeFiles } from "./packages.ts";

/** Nagios and Icinga run `status --check=nagios` on another machine, as an account without a home or rights. */

const sh = shWith({ stopsAtError: true });

const STATES = ["OK", "WARNING", "CRITICAL", "UNKNOWN"];
const GRAPHITE = `require("net").createServer((from) => from.pipe(process.stdout, { end: false })).listen(2003)`;

async function startNagios(host: LabHost, check: readonly string[]): Promise<void> {
  const files = { log_file: "log", status_file: "status", object_cache_file: "cache", lock_file: "lock" };
  const more = { temp_file: "temp", temp_path: "", check_result_path: "", query_socket: "socket" };
  const paths = Object.entries({ ...files, ...more }).map(([name, file]) => `${name}=/run/nagios/${file}`);
  const define = (kind: string, ...lines: string[]) => `define ${kind} {\n${lines.join("\n")}\n}`;
  const checked = ["host_name lab", "max_check_attempts 1"];
  await writeFiles(host, {
    "/run/nagios/main.cfg": `cfg_file=objects.cfg\n${paths.join("\n")}
nagios_user=nobody\nnagios_group=nogroup\ncheck_for_updates=0\nuse_syslog=0\nretain_state_information=0
check_external_commands=0\ninterval_length=1\nstatus_update_interval=2\nillegal_macro_output_chars=\`~$&|'"<>`,
    "/run/nagios/objects.cfg": [
      define("command", "command_name muster", `command_line ${check.join(" ")}`),
      define(
        "contact",
        "contact_name ops",
        "host_notification_commands muster",
        "service_notification_commands muster",
      ),
      define("host", ...checked),
      define("service", ...checked, "service_description cluster", "check_command muster", "check_interval 5"),
    ].join("\n"),
  });
  await sh(host, "chown -R nobody /run/nagios");
  await startServer(host, "nagios", "nagios4 /run/nagios/main.cfg");
}

async function startIcinga(host: LabHost, check: readonly string[]): Promise<void> {
  await writeFiles(host, {
    "/run/icinga/main.conf": `include <itl>
object CheckerComponent "checker" {}
object CheckCommand "muster" { command = ${JSON.stringify(check)} }
object Host "lab" { check_command = "dummy" }
object Service "cluster" { host_name = "lab"; check_command = "muster"; check_interval = 5s; max_check_attempts = 1 }
object GraphiteWriter "graphite" { host = "127.0.0.1"; enable_send_thresholds = true }
object PerfdataWriter "results" {
  service_temp_path = "/run/icinga/results"; host_temp_path = "/run/icinga/hosts"; rotation_interval = 2s
  service_perfdata_path = "/run/icinga/old-results"; host_perfdata_path = "/run/icinga/old-hosts"
  service_format_template = "$service.state$: $service.output$"
}`,
  });
  await sh(host, "chown -R nobody /run/icinga");
  await startServer(host, "graphite", `${process.execPath} -e '${GRAPHITE}'`);
  const directories = ["Data", "Log", "Cache", "Spool", "InitRun"].map((name) => `-D${name}Dir=/run/icinga`);
  const account = "env ICINGA2_USER=nobody ICINGA2_GROUP=nogroup";
  await startServer(host, "icinga", `${account} icinga2 daemon ${directories.join(" ")} -c /run/icinga/main.conf`);
}

test("Nagios and Icinga follow the state of a cluster", { skip: CANNOT }, (t) =>
  withLab({ hosts: 3, logs: [SERVER_LOGS] }, async (lab) => {
    const { client } = lab;
    await addPackages([client], "nagios4-core", "icinga2-bin");
    const cluster = await LabCluster.create(lab, { profile: "slow" });
    const muster = (line: string) => cluster.muster("n1", ...line.split(" "));
    await muster("role create web -- sleep infinity");
    await muster("user create monitor --access read");
    const token = /muster-user-\S+/.exec(await muster("user token monitor"))![0];
    await writeFiles(client, { "/etc/authority.pem": await sh(lab.host("n1"), "cat /var/lib/muster/authority.pem") });
    const built = process.env["MUSTER_BUILT"] === undefined ? [] : ["MUSTER_BUILT=1"];
    const environment = ["/usr/bin/env", `MUSTER_TOKEN=${token}`, "MUSTER_AUTHORITY=/etc/authority.pem", ...built];
    const check = [...environment, ...client.musterCommand, "status", "--check=nagios", "--connect=https://n1:3343"];
    await startNagios(client, check);
    await startIcinga(client, check);

    const nagios = async (field: string) =>
      RegExp(`servicestatus \\{[^]*?\\t${field}=(.*)`).exec(await sh(client, "cat /run/nagios/status"))![1]!;
    const untilBothShow = async (pattern: RegExp): Promise<void> => {
      let shown: string[] = [];
      const doBoth = async () => {
        const first = `${STATES[Number(await nagios("current_state"))]}: ${await nagios("plugin_output")}`;
        shown = [first, await sh(client, "cat /run/icinga/old-results.* | tail -1")];
        return shown.every((one) => pattern.test(one));
      };
      await until(() => `${pattern} in ${shown.join("\n")}`, doBoth, { everyMs: 1_000, ignoresErrors: true });
    };

    await t.test("a healthy cluster is OK, and both read the performance data", async () => {
      await untilBothShow(/^OK: MUSTER OK - Cluster lab is healthy[^|]*$/);
      assert.match(await nagios("performance_data"), /^reachable=1;;;0;1 .*nodes_up=3;;;0;3/);
      const isGraphed = async () =>
        /nodes_up\.value 3 [^]*nodes_up\.max 3 /.test(await sh(client, `cat ${SERVER_LOGS}`));
      await until("Icinga has sent the value and its maximum to Graphite", isGraphed, { everyMs: 1_000 });
    });
    await t.test("a hold is a warning", async () => {
      await muster("cluster hold");
      await untilBothShow(/^WARNING: MUSTER WARNING - ON HOLD/);
      await muster("cluster release");
    });
    await t.test("a lost node is critical, with its next step", async () => {
      await lab.powerOff("n3");
      await untilBothShow(/^CRITICAL: MUSTER CRITICAL - .*n3.* Next: /);
    });
    await t.test("a revoked token is unknown", async () => {
      await muster("user delete monitor");
      await untilBothShow(/^UNKNOWN: MUSTER UNKNOWN - .*token/);
    });
    await t.test("a silent node is reported before the servers give up on the check", async () => {
      await lab.cut("client");
      await untilBothShow(/^CRITICAL: MUSTER CRITICAL - No node answers/);
    });
  }),
);
