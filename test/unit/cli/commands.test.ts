import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createApi } from "../../../src/api/server.ts";
import { createHostCluster } from "../../../src/host/create.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { FacadeOfCore } from "../api/facade.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));
const TOKEN = "a-token";
const LIMIT_MS = 60_000;

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

describe("commands, as a cluster answers them", () => {
  let api: ApiServer;
  let url: string;
  before(async () => {
    api = await createApi(new FacadeOfCore(), { token: TOKEN });
    url = await api.listen({ host: "127.0.0.1", port: 0 });
  });
  after(() => api.close());

  function run(...args: string[]): Promise<Ran> {
    return new Promise((resolve) => {
      const environment = { ...process.env, MUSTER_CONNECT: url, MUSTER_TOKEN: TOKEN };
      const options = { env: environment, timeout: LIMIT_MS, killSignal: "SIGKILL" } as const;
      const child = execFile(
        process.execPath,
        ["--disable-warning=ExperimentalWarning", MUSTER, ...args],
        options,
        (_, out, error) => resolve({ code: child.exitCode ?? -1, out, error }),
      );
    });
  }

  // oxlint-disable-next-line typescript/no-explicit-any
  async function answer(...args: string[]): Promise<any> {
    const { code, out, error } = await run(...args, "--json");
    assert.equal(code, 0, error);
    return JSON.parse(out);
  }

  test("who does not wait is answered with what the cluster did with the command", async () => {
    await answer("role", "create", "web");
    const { done, note, at, plan } = await answer("role", "start", "web", "--no-wait");
    assert.deepEqual([done, note, typeof at.index, plan], [true, null, "number", null]);
    assert.equal((await answer("role", "start", "web")).name, "web");
  });

  test("role create makes several roles, or one with its address and its program", async () => {
    const made: { readonly name: string }[] = await answer("role", "create", "a", "b", "Priority=high");
    assert.deepEqual(
      made.map(({ name }) => name),
      ["a", "b"],
    );
    const args = ["--address", "127.0.0.60", "--port", "80", "--json", "--", "/srv/p", "--target", "x"];
    const planned = await run("role", "create", "shop", "--dry-run", ...args);
    const { groups } = JSON.parse(planned.out || planned.error);
    assert.deepEqual(
      groups.map((one: { readonly group: string; readonly after: string }) => [one.group, one.after]),
      [["shop", "Online"]],
    );
    assert.notEqual((await run("role", "show", "shop")).code, 0, "nothing was made");
    const { out, error } = await run("role", "create", "shop", ...args);
    const { state, resources } = JSON.parse(out || error);
    assert.deepEqual([state, resources], ["Online", ["shop address", "shop program"]]);
    const program = await answer("resource", "show", "shop program");
    assert.equal(program.privateProperties.CommandLine, "/srv/p --target x");
  });

  test("role create --port is for a program or a service", async () => {
    for (const args of [[], ["--address", "127.0.0.60"], ["--script", "/srv/p"]])
      assert.match((await run("role", "create", "c", "--port", "80", ...args)).error, /--port: .*program/);
  });

  test("role create with what it runs, and its properties beside those of the role", async () => {
    const args = ["--force", "--no-wait", "Priority=high"];
    await run("role", "create", "pump", "--script", "/srv/pump.sh", "User=nobody", "RestartThreshold=4", ...args);
    const { type, properties, privateProperties } = await answer("resource", "show", "pump script");
    assert.deepEqual(
      [type, properties.RestartThreshold, privateProperties.ScriptFilepath, privateProperties.User],
      ["Generic Script", 4, "/srv/pump.sh", "nobody"],
    );
    assert.equal((await answer("role", "show", "pump")).properties.Priority, 3_000);
    await run("role", "create", "fax", "--user", "www", ...args, "Environment=A=1", "--", "/srv/fax", "--unit", "x");
    const { User, CommandLine, Environment } = (await answer("resource", "show", "fax program")).privateProperties;
    assert.deepEqual([User, CommandLine, Environment], ["www", "/srv/fax --unit x", ["A=1"]]);
  });

  test("role create knows where well-known services answer, and what to set in their files", async () => {
    const args = ["--unit", "redis-server", "LocalData=yes", "--force", "--no-wait"];
    assert.match((await run("role", "create", "cache", ...args)).error, /until it has a password/);
    await run("role", "create", "cache2", ...args, "--port", "7000");
    const urlOf = async (name: string): Promise<string> =>
      (await answer("resource", "show", `${name} service`)).privateProperties.HealthCheckUrl;
    assert.deepEqual([await urlOf("cache"), await urlOf("cache2")], ["tcp://%ADDRESS%:6379", "tcp://%ADDRESS%:%PORT%"]);
  });

  test("role create leaves nothing half-made when one of its words is no name", async () => {
    const forgotten = await run("role", "create", "a2", "/srv/pump.sh");
    assert.match(forgotten.error, /this is not a valid role name.*--script \/srv\/pump\.sh/);
    assert.match((await run("role", "create", "a2", "x".repeat(300))).error, /name/);
    assert.notEqual((await run("role", "show", "a2")).code, 0, "nothing was made");
  });

  test("a scheduled task is run now, and nothing else is", async () => {
    const create = ["--role", "nightly", "--force", "--type", "Scheduled Task", "Schedule=@daily", "CommandLine=true"];
    await answer("role", "create", "nightly");
    await answer("resource", "create", "backup", ...create);
    assert.match((await run("resource", "run", "backup")).error, /not online[^]*resource start backup/);
    await answer("role", "start", "nightly");
    assert.match(
      (await run("resource", "run", "backup")).error,
      /'backup' runs on .* Next: muster role log nightly -f/,
    );
    assert.ok((await answer("resource", "show", "backup")).privateProperties.RunRequest > 0);
    await run("role", "create", "other", "--force", "--no-wait", "--", "/srv/p");
    assert.match((await run("resource", "run", "other program")).error, /Only a Scheduled Task can be run/);
  });

  test("status --fix prints what each node did, or would do", async () => {
    assert.match((await run("status", "--fix")).out, /Nothing to fix/);
    assert.match((await run("status", "--dry-run")).error, /--dry-run: it requires --fix/);
    const { out } = await run("role", "create", "web2", "--unit", "nginx", "--fix", "--force", "--no-wait");
    assert.match(out, /n\d: systemctl disable --now nginx/);
    assert.match((await run("role", "create", "web3", "--fix", "--", "/srv/p")).error, /--fix: it requires --unit/);
  });

  test("role create names the option that is missing or too much", async () => {
    for (const [args, problem] of [
      [["--type", "service"], /--unit: Which systemd service/],
      [["--type", "agent"], /--agent: Which OCF agent/],
      [["--type", "container"], /--type: one of program, service, agent, script/],
      [["--unit", "cron", "--script", "/srv/p"], /--type: service or script/],
      [["--unit", "cron", "--user", "www"], /--user: .*program/],
      [["--unit", "cron", "ServiceNam=x"], /ServiceNam: [^]*ServiceName is the closest/],
    ] as const) {
      const { error, code } = await run("role", "create", "d", ...args);
      assert.match(error, problem);
      assert.equal(code, 2, error);
    }
    assert.notEqual((await run("role", "show", "d")).code, 0, "nothing was made");
  });
});

const canHideNetwork = process.getuid?.() === 0 && existsSync("/usr/bin/unshare");

test(
  "node reset answers with the words of former releases as well",
  {
    skip: canHideNetwork ? false : "needs root and unshare",
  },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "muster-reset-"));
    try {
      const addresses = ["127.0.0.1"];
      await createHostCluster({ directory, clusterName: "shop", node: "n1", addresses, profile: "standard" });
      // What it takes from the adapters of the machine is not taken from this one.
      const args = ["node", "reset", "--force", "--json", "--directory", directory];
      const { stdout, stderr } = spawnSync(
        "unshare",
        ["--net", process.execPath, "--disable-warning=ExperimentalWarning", MUSTER, ...args],
        { encoding: "utf8", timeout: LIMIT_MS, killSignal: "SIGKILL" },
      );
      assert.deepEqual(JSON.parse(stdout || stderr), { reset: true, cleaned: true });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
);
