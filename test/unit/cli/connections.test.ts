import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { open } from "../../../src/automation/open.ts";
import { connect } from "../../../src/cli/connect.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { certify, createAuthority, createRequest, fingerprint } from "../../../src/platform/security/certificates.ts";
import { capturePrinted } from "./in-process.ts";

/** The command line, JavaScript and Python read the file of connections alike. */

const DEAD = "https://127.0.0.1:9";
const PYTHON = `
import json, sys, muster
def outcome(name):
    try:
        return muster.Cluster.Open(name)._connection.address
    except muster.MusterError as error:
        return f"{error.message} {error.next}"
print(json.dumps([outcome(name) for name in sys.argv[1:]]))
`;

describe("the file of connections", () => {
  const place = mkdtempSync(join(tmpdir(), "muster-connections-"));
  const [file, tokenFile] = [join(place, "muster", "connections.json"), join(place, "token-file")];
  const former = { ...process.env };
  const servers: ReturnType<typeof createServer>[] = [];
  const tokens: unknown[] = [];
  let [active, waiting, authority] = ["", "", ""];

  before(async () => {
    for (const name of Object.keys(process.env)) if (name.startsWith("MUSTER_")) delete process.env[name];
    Object.assign(process.env, { XDG_CONFIG_HOME: place, XDG_RUNTIME_DIR: place, MUSTER_DIRECTORY: place });
    writeFileSync(tokenFile, "sesame\n");
    writeFileSync(join(place, "token"), "of-this-machine");
    const signer = await createAuthority("c1");
    authority = signer.certificate;
    const { key, request } = await createRequest("n1");
    const cert = `${(await certify(signer, "c1", request, "n1", [])).trim()}\n${authority}`;
    const serve = async (phase: string): Promise<string> => {
      const server = createServer({ key, cert }, ({ url, headers }, response) => {
        tokens.push(headers.authorization);
        const nodes = [
          { name: "n1", addresses: ["127.0.0.1"] },
          { name: "n2", addresses: ["127.0.0.2", "::1"] },
        ];
        const cluster = { id: "c1", name: "shop", answeredBy: { node: "n1", phase, reason: null } };
        response.end(JSON.stringify(url!.startsWith("/v1/nodes") ? nodes : cluster));
      });
      servers.push(server);
      await once(server.listen(0, "127.0.0.1"), "listening");
      return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    };
    [active, waiting] = [await serve("active"), await serve("waiting")];
  });
  after(() => {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, former);
    for (const server of servers) server.close().closeAllConnections();
    rmSync(place, { recursive: true });
  });

  const textOf = (error: unknown): string => `${MusterError.from(error).message} ${MusterError.from(error).next}`;
  const muster = (line: string): Promise<string> =>
    capturePrinted(() => run(`connection ${line}`.split(" "), createProgram)).catch(textOf);
  const add = (more: string): Promise<string> => muster(`add office ${active} --token-file ${tokenFile} ${more}`);

  /** For each name, the address that all three choose, or a pattern of their errors. */
  async function expectAll(expected: Readonly<Record<string, string | RegExp>>): Promise<void> {
    const names = Object.keys(expected);
    const PYTHONPATH = join(import.meta.dirname, "../../../packaging/python");
    const options = { env: { ...process.env, PYTHONPATH }, timeout: 60_000 };
    const { stdout } = await promisify(execFile)("python3", ["-B", "-c", PYTHON, ...names], options);
    for (const [index, name] of names.entries()) {
      const own = [connect({ connect: name }), open(name, {})].map((one) => one.then(({ address }) => address, textOf));
      const wanted = expected[name]!;
      for (const outcome of [...(await Promise.all(own)), (JSON.parse(stdout) as string[])[index]!])
        if (typeof wanted === "string") assert.equal(outcome, wanted, name);
        else assert.match(outcome, wanted, name);
    }
  }

  test("add sends no token to a cluster that it cannot verify, and a dry run writes nothing", async () => {
    assert.match(await add("--json"), /does not know.*Give --fingerprint/);
    assert.match(await add(`--fingerprint ${"0".repeat(64)}`), /--fingerprint.*has a different fingerprint/);
    assert.match(await muster("add office http://127.0.0.1:9"), /neither https/);
    assert.deepEqual(tokens, []);
    assert.match(await add(`--fingerprint ${fingerprint(authority)} --dry-run`), /would add/);
    assert.equal(existsSync(file), false);
  });

  test("add fills in the authority and the nodes, list shows no secret, and remove ignores case", async () => {
    assert.match(await add(`--fingerprint ${fingerprint(authority)}`), /^Added/);
    const [addresses, nodes] = [
      [active, active.replace("127.0.0.1", "127.0.0.2")],
      ["n1", "n2"],
    ];
    assert.deepEqual(JSON.parse(readFileSync(file, "utf8")), {
      office: { addresses, token: "sesame", authority, nodes },
    });
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(JSON.parse(await muster("list --json")), [{ name: "office", addresses, nodes }]);
    assert.match(await muster("remove office --dry-run"), /would remove/);
    assert.match(await muster("remove OFFICE"), /^Removed/);
    assert.match(await muster("remove office"), /there is no connection 'office'/);
  });

  test("a name or a node selects an entry, whose active node is asked with its own token", async () => {
    const entries = {
      office: { addresses: [DEAD, waiting, active], token: "sesame", authority, nodes: ["n1", "n2", "lab"] },
      lab: { addresses: [DEAD, waiting], fingerprint: fingerprint(authority), nodes: ["n1"] },
      other: { addresses: [active], token: "other", authority: (await createAuthority("c2")).certificate },
    };
    writeFileSync(file, JSON.stringify(entries));
    await expectAll({
      OFFICE: active,
      N2: active,
      lab: waiting,
      n1: /several connections \(office, lab\)/,
      x: /\bx\b/,
    });
    await assert.rejects(open("other", {}), { code: "MUSTER_OTHER_CLUSTER" });
    assert.deepEqual(new Set(tokens), new Set(["Bearer sesame", undefined]));
  });

  test("a file that others can read, or that is malformed, is refused without quoting it", async () => {
    chmodSync(file, 0o640);
    await expectAll({ office: /chmod 600 \S+connections\.json$/ });
    chmodSync(file, 0o600);
    writeFileSync(file, '{"office": {"token": sesame}}');
    await expectAll({ office: /^(?!.*sesame).*not valid JSON/ });
    writeFileSync(file, JSON.stringify({ office: { addresses: ["http://127.0.0.1:9"] } }));
    await expectAll({ office: /'office': addresses must be/ });
  });
});
