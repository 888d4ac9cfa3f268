import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { quoteCommandLine } from "../../../src/model/text/command-line.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import type { TestHost } from "../monitor/helpers.ts";
import { Workbench } from "../monitor/helpers.ts";

const has = (program: string): boolean => spawnSync(program, ["--version"], { stdio: "ignore" }).status === 0;

describe("programs people run", () => {
  let bench: Workbench;
  let node: TestHost;
  let other: TestHost;
  before(async () => {
    bench = new Workbench();
    node = await bench.host(1).start();
    other = await bench.host(2).start();
    writeFileSync(bench.path("index.html"), "hello from the role\n");
  });
  after(() => bench.close());

  /** Serves on one node, is moved, and serves on the other, on the same port. */
  async function movesWith(id: string, args: readonly string[], port: number): Promise<void> {
    const url = `http://127.0.0.1:${port}/index.html`;
    const resource = bench.application(id, quoteCommandLine(args), { HealthCheckUrl: url });
    await node.bringOnline(bench.online(resource, 1));
    assert.match(await (await fetch(url)).text(), /hello/);
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation: 1, resource: id, reason: "moved" });
    await node.reaches(id, "offline", effect);
    await other.bringOnline(bench.online(resource, 2));
    assert.match(await (await fetch(url)).text(), /hello/);
    // The owner's monitor dies, and the first node takes over while the port may still be in the old hands.
    process.kill(other.monitorProcessId, "SIGKILL");
    await node.bringOnline(bench.online(resource, 3));
    assert.match(await (await fetch(url)).text(), /hello/);
    await until("the death to be noticed", () => other.deaths.length > 0);
    await until("its log", () => /\[muster\] .*process \d+, generation 3/.test(bench.output(id)));
  }

  test("python3 -m http.server", { skip: !has("python3") }, async () => {
    const port = await freePort();
    await movesWith("python", ["python3", "-m", "http.server", "--bind", "127.0.0.1", String(port)], port);
  });

  const canRunPostgres = process.getuid?.() === 0 && ["postgres", "initdb", "psql"].every(has);
  test("PostgreSQL as its own user is stopped in time in spite of a client", { skip: !canRunPostgres }, async () => {
    const port = String(await freePort());
    const data = bench.path("data");
    chmodSync(bench.directory, 0o755);
    mkdirSync(data);
    execFileSync("chown", ["postgres", data]);
    const options = ["-D", data, "-U", "postgres", "-A", "trust", "--no-sync"];
    execFileSync("setpriv", ["--reuid=postgres", "--regid=postgres", "--init-groups", "initdb", ...options], {
      stdio: "ignore",
      cwd: data,
    });
    const client = ["-h", "127.0.0.1", "-p", port, "-U", "postgres"];
    const args = ["postgres", "-D", data, "-p", port, "-h", "127.0.0.1", "-k", ""];
    const resource = bench.application("postgres", quoteCommandLine(args), {
      User: "postgres",
      HealthCheckCommand: quoteCommandLine(["pg_isready", ...client]),
      StopSignal: "SIGINT",
      StopTimeout: 60_000,
    });
    await node.bringOnline(bench.online(resource, 1));
    const session = spawn("psql", [...client, "-c", "select 'connected'", "-c", "select pg_sleep(1000)"], {
      stdio: ["ignore", "pipe", "ignore"],
    });
    const left = new Promise((resolve) => session.once("exit", resolve));
    await new Promise((resolve) => session.stdout.once("data", resolve));
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: "postgres", reason: "test" });
    assert.equal((await node.reaches("postgres", "offline")).exceeded, undefined);
    await left;
    assert.match(bench.output("postgres"), /database system is shut down/);
  });

  const hasNginx = spawnSync("nginx", ["-v"], { stdio: "ignore" }).status === 0;
  test(
    "nginx in the background fails with the advice to stay in the foreground, and serves there",
    { skip: !hasNginx },
    async () => {
      const port = await freePort();
      const places = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
      writeFileSync(
        bench.path("nginx.conf"),
        `pid nginx.pid; error_log /dev/stderr; events {} http { access_log /dev/stdout; ${places.join(" ")} ` +
          `server { listen 127.0.0.1:${port}; location / { return 200 hello; } } }`,
      );
      const args = ["nginx", "-p", bench.directory, "-c", bench.path("nginx.conf")];
      const url = `http://127.0.0.1:${port}/`;
      const values = { HealthCheckUrl: url, StopSignal: "SIGQUIT" };
      node.host.send(bench.online(bench.application("nginx", quoteCommandLine(args), values), 1));
      assert.match((await node.reaches("nginx", "failed")).reason, /background.*daemon off;/);
      const line = quoteCommandLine([...args, "-g", "daemon off;"]);
      await node.bringOnline(bench.online(bench.application("nginx", line, values), 2));
      await until("the request in its log", () => /"GET \/ HTTP/.test(bench.output("nginx")));
      node.host.send({ kind: "offline", effect: bench.effect(), generation: 2, resource: "nginx", reason: "test" });
      assert.equal((await node.reaches("nginx", "offline")).exceeded, undefined);
    },
  );

  test("a Node HTTP server", async () => {
    const port = await freePort();
    await movesWith(
      "node",
      [
        process.execPath,
        "-e",
        `require("node:http").createServer((q, r) => r.end("hello")).listen(${port}, "127.0.0.1")`,
      ],
      port,
    );
  });
});
