import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { Examined } from "../../../src/monitor/examine.ts";
import type { TestHost } from "../monitor/helpers.ts";
import { Workbench } from "../monitor/helpers.ts";

let bench: Workbench;
let node: TestHost;
before(async () => {
  bench = new Workbench();
  node = await bench.host().start();
});
after(() => bench.close());

const examine = (privateProperties: PropertyBag, type = "Generic Application"): Promise<Examined> =>
  node.host.examine({ type, privateProperties });

test("a node reports what a program would lack there, and starts nothing", async () => {
  const isRoot = process.getuid?.() === 0;
  const cases: readonly (readonly [PropertyBag, RegExp | null])[] = [
    [{ CommandLine: "sleep 1000", HealthCheckCommand: "true", ...(isRoot ? { User: "nobody" } : {}) }, null],
    [{ CommandLine: "no-such-program x" }, /^CommandLine: there is no program 'no-such-program'$/],
    [{ CommandLine: "./here" }, /'\.\/here'/],
    [{ CommandLine: "sleep 1", Environment: ["PATH=/no/such"] }, /'sleep'/],
    [{ CommandLine: "sleep 1", HealthCheckCommand: "no-such-check" }, /^HealthCheckCommand: .*'no-such-check'/],
    [{ CommandLine: "sleep 1", CurrentDirectory: "/no/such" }, /^CurrentDirectory: .*\/no\/such/],
    ...(isRoot ? [[{ CommandLine: "sleep 1", User: "no-such-user" }, /^User: .*'no-such-user'/] as const] : []),
    // What StopCommand lacks, StopSignal does.
    [{ CommandLine: "sleep 1", StopCommand: "no-such-program" }, null],
  ];
  for (const [values, expected] of cases) {
    const found = await examine(values);
    if (expected === null) assert.equal(found, null);
    else assert.match(found ?? "nothing", expected);
  }
  assert.deepEqual(node.host.inventory(), []);
});

test("a type that this node does not have, and a key that is not there", async () => {
  assert.match((await examine({}, "Print Spooler")) ?? "", /'Print Spooler' is not installed/);
  const name = { Name: "web", DnsZone: "example.org", TsigKeyFile: "/no/such/key" };
  assert.match((await examine(name, "Network Name")) ?? "", /TsigKeyFile: .*\/no\/such\/key/);
});

let round = 0;
const readiness = (privateProperties: PropertyBag, following: readonly string[] = []): Promise<Examined> =>
  node.host.examine({
    type: "Generic Application",
    privateProperties,
    readiness: { round: ++round, mayRunHere: false },
    following,
  });

test("a readiness check also needs the script of an interpreter, and the interpreter of a script", async () => {
  const script = bench.path("app.sh");
  assert.equal(await readiness({ CommandLine: `sh ${script}` }), `CommandLine: there is no file ${script}`);
  writeFileSync(script, "#!/no/such/shell\n", { mode: 0o755 });
  assert.equal(await readiness({ CommandLine: `sh ${script}` }), null, "the next round looks again");
  assert.match((await readiness({ CommandLine: script })) ?? "", /there is no program '\/no\/such\/shell'/);
  assert.equal(await readiness({ CommandLine: "sh -c 'cat missing.txt'" }), null);
});

test("what arrives with the role is not missed, but a program of the machine is", async () => {
  const values = { CommandLine: "/srv/none/run", CurrentDirectory: "/srv/none" };
  assert.match((await readiness(values, ["/srv/other"])) ?? "", /there is no directory/);
  assert.equal(await readiness(values, ["/srv/none"]), null);
  assert.equal(await readiness(values, ["/"]), null);
  assert.match((await readiness({ CommandLine: "no-such-program" }, ["/"])) ?? "", /there is no program/);
});

test("a full working directory is a problem", { skip: process.getuid?.() !== 0 }, async () => {
  const directory = bench.path("small");
  mkdirSync(directory);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=2m", "muster-test", directory]);
  try {
    const values = { CommandLine: "sleep 1", CurrentDirectory: directory };
    writeFileSync(`${directory}/filler`, Buffer.alloc(2 * 1_048_576));
    assert.match((await readiness(values)) ?? "", /the file system of .* is full/);
    rmSync(`${directory}/filler`);
    assert.equal(await readiness(values), null);
  } finally {
    execFileSync("umount", [directory]);
  }
});

test("a port is taken if another process listens on it at all addresses", async (t) => {
  const listen = async (host: string): Promise<PropertyBag> => {
    const server = createServer();
    t.after(() => server.close());
    await new Promise<void>((resolve) => server.listen(0, host, resolve));
    return { CommandLine: "sleep 1", Port: (server.address() as AddressInfo).port };
  };
  const everywhere = await listen("0.0.0.0");
  assert.match((await readiness(everywhere)) ?? "", /^Port: another process listens/);
  assert.equal(await examine(everywhere), null, "before it is created, that may be the copy which it replaces");
  assert.equal(await readiness(await listen("127.0.0.2")), null, "another role may have the port at its own address");
});
