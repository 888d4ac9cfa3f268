import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { IndexedNode } from "../../src/api/support/bundle.ts";
import { ntHash } from "../../src/platform/security/nt-hash.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { LabCluster } from "./support/cluster.ts";
import { expectExit } from "./support/exits.ts";
import { withLab } from "./support/with-lab.ts";

const root = mkdtempSync(join(tmpdir(), "muster-bundles-"));
after(() => rmSync(root, { recursive: true, force: true }));

/** Only its program knows it. */
const PRINTED = "printed-by-the-role";
const SECRETS = {
  environment: "planted-environment",
  marked: "planted-marked",
  argument: "planted-argument",
  chap: "planted-chap-12",
  alert: "planted-alert-path",
  fence: "planted-fence",
  hash: ntHash("planted-share-password"),
};

interface Bundle {
  readonly nodes: readonly IndexedNode[];
  /** By their paths below the top directory. */
  readonly files: ReadonlyMap<string, Buffer>;
}

async function bundle(cluster: LabCluster, host: string, ...args: string[]): Promise<Bundle> {
  const place = mkdtempSync(join(root, "b"));
  const { nodes } = await cluster.json<Bundle>(host, "support-bundle", "/var/lib/muster/bundle.tar.gz", ...args);
  const file = join(cluster.host(host).stateDirectory, "bundle.tar.gz");
  assert.equal(statSync(file).mode & 0o777, 0o600);
  execFileSync("tar", ["-xzf", file, "-C", place, "--strip-components=1"]);
  rmSync(file);
  const names = globSync("**", { cwd: place }).filter((name) => statSync(join(place, name)).isFile());
  const files = new Map(names.map((name) => [name, readFileSync(join(place, name))]));
  const listed = nodes.flatMap(({ node, parts }) => parts.map(({ name }) => `${node}/${name}`));
  assert.deepEqual(names.filter((name) => !listed.includes(name)).sort(), ["index.json", "index.txt"]);
  assert.ok(!listed.some((name) => name.endsWith("/redaction")), String(files.get("index.txt")));
  return { nodes, files };
}

/** Gives the cluster secrets of every kind. @returns those that the cluster makes up */
async function plant(cluster: LabCluster): Promise<{ joinToken: string; readerToken: string }> {
  const send = <Answer>(path: string, body: object, method: "POST" | "PATCH" = "POST"): Promise<Answer> =>
    cluster.api("n1").send(method, `/v1${path}`, { body });
  const resource = (name: string, group: string, type: string, privateProperties: object, more = {}) =>
    send("/resources", { name, group, type, privateProperties, force: true, ...more });
  for (const name of ["shop", "idle"]) await send("/groups", { name });
  await resource("till", "shop", "Generic Application", {
    CommandLine: `/bin/sh -c 'echo $DB_PASSWORD $PIN; echo ${PRINTED.toUpperCase()} | tr A-Z a-z; sleep 0.3; exit 3'`,
    Environment: [`DB_PASSWORD=${SECRETS.environment}`, `PIN=secret:${SECRETS.marked}`],
  });
  await send("/groups/shop/online", {});
  await resource("job", "idle", "Generic Application", { CommandLine: `/bin/true --password ${SECRETS.argument}` });
  await resource("san", "idle", "iSCSI Target Server", {
    Targets: ["db iqn=iqn.2026-01.test.lab:db chap=host"],
    ChapSecrets: [`db=${SECRETS.chap}`],
  });
  await resource("files", "idle", "File Server", {
    ServerName: "files",
    StateDirectory: "/srv/.file-server",
    Users: ["alice id=1"],
    LastId: 1,
    Passwords: [`alice=${SECRETS.hash}`],
  });
  await send("/alerts", { name: "ops", to: `http://127.0.0.1:9/${SECRETS.alert}` });
  await send("/nodes/n2", { properties: { FenceParameters: [`password=${SECRETS.fence}`] } }, "PATCH");
  await send("/users", { name: "guest", access: "Read" });
  const { token: readerToken } = await send<{ token: string }>("/users/guest/token", {});
  const { token } = await cluster.json<{ token: string }>("n1", "node", "token");
  return { joinToken: token, readerToken };
}

/** The key files of a node, and secrets, in the forms in which a program might print them. */
function formsOf(directory: string, secrets: readonly string[]): string[] {
  const read = (name: string): Buffer => readFileSync(join(directory, name));
  const pemLines = ["authority.key", "certificate.key"].flatMap((name) => String(read(name)).match(/^[^-]{40,64}$/gm)!);
  const texts = [...secrets, String(read("key")), String(read("token")), ...pemLines];
  const bytes = [
    ...texts.map((text) => Buffer.from(text)),
    read("engine.key"),
    Buffer.from(String(read("key")), "hex"),
  ];
  return [...texts, ...bytes.flatMap((one) => [one.toString("hex"), one.toString("base64").replace(/=+$/, "")])];
}

async function killService(cluster: LabCluster, node: string): Promise<void> {
  const endpoint = readFileSync(join(cluster.host(node).stateDirectory, "nodes", node, "endpoint.json"), "utf8");
  const { processId } = JSON.parse(endpoint) as { readonly processId: number };
  expectExit(cluster.host(node));
  await cluster.host(node).run(["sh", "-c", `kill -KILL ${processId}`]);
}

function checkNone({ files }: Bundle, secrets: readonly (string | Buffer)[]): void {
  for (const [name, content] of files)
    for (const secret of secrets) assert.ok(!content.includes(secret), `${name} has ${String(secret)}`);
}

test("a support bundle has every node that answers and no secret, also without quorum or a service", async () => {
  await withLab({ hosts: 3 }, async (lab) => {
    const cluster = await LabCluster.create(lab, { profile: "fast" });
    const { joinToken, readerToken } = await plant(cluster);
    await cluster.until("a reason quotes the program", async () =>
      JSON.stringify(await cluster.api("n1").get("/v1/events")).includes(PRINTED),
    );
    const hidden: (string | Buffer)[] = ["sealed:", readFileSync(join(lab.host("n1").stateDirectory, "engine.key"))];
    for (const { name, stateDirectory } of lab.hosts) {
      const logged = [...formsOf(stateDirectory, Object.values(SECRETS)), readerToken, joinToken];
      hidden.push(...logged);
      // As if a careless library had logged them.
      appendFileSync(join(stateDirectory, "nodes", name, "service.log"), `leak ${logged.join("\nleak ")}\n`);
    }
    const text = ({ files }: Bundle, name: string): string => String(files.get(name));

    const curl = ["curl", "-sk", "-H", `Authorization: Bearer ${readerToken}`];
    const refused = await lab.host("n1").run([...curl, "https://10.77.0.1:3343/v1/nodes/n1/support-parts"]);
    assert.match(refused.stdout, /MUSTER_FORBIDDEN/);

    // The node that is asked passes the requests on.
    const whole = await bundle(cluster, "n1", "--connect", "https://10.77.0.2:3343", "--role-output");
    checkNone(whole, hidden);
    for (const node of ["n1", "n2", "n3"]) {
      assert.match(text(whole, `${node}/service.log`), /started; API[^]*leak \(set\)/);
      assert.match(text(whole, `${node}/corosync.log`), /Corosync Cluster Engine/);
      assert.match(text(whole, `${node}/addresses.txt`), new RegExp(`10\\.77\\.0\\.${node[1]}/`));
      assert.match(text(whole, `${node}/cluster-show.json`), /"phase": "active"/);
    }
    assert.ok([...whole.files].some(([name, content]) => name.includes("/output/") && content.includes(PRINTED)));

    // Without n1 and n3, n2 has no quorum. A node that hangs costs 5 s for each of its addresses, which CI saves.
    await (IS_SAMPLE ? killService(cluster, "n3") : lab.host("n3").pause());
    await killService(cluster, "n1");
    await cluster.until("n2 has no quorum", async () => {
      const { answeredBy } = await cluster.api("n2").get<{ answeredBy: { phase: string } }>("/v1/cluster");
      return answeredBy.phase !== "active";
    });
    const partial = await bundle(cluster, "n1", "--since", "1h");
    checkNone(partial, [...hidden, PRINTED]);
    for (const node of ["n1", "n2"]) {
      assert.match(text(partial, `${node}/service.log`), /started; API[^]*leak \(set\)/);
      assert.match(text(partial, `${node}/configuration.json`), /"shop"/);
      assert.match(text(partial, `${node}/events.jsonl`), /exited with code 3/);
    }
    assert.match(text(partial, "n2/cluster-show.json"), /"answeredBy"/);
    assert.match(text(partial, "index.txt"), /^n1\/cluster-show\.json +failed .*No node answers/m);
    assert.match(text(partial, "index.txt"), /^n3\/ +failed .*No node answers at https/m);
  });
});
