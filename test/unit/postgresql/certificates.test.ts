import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { duplexPair } from "node:stream";
import { after, test } from "node:test";
import { connect, createSecureContext, TLSSocket } from "node:tls";
import { acceptCertificate, presentedCertificate, tlsOptionsOf } from "../../../src/drivers/postgresql/certificates.ts";

const directory = mkdtempSync(join(tmpdir(), "muster-certificates-"));
after(() => rmSync(directory, { recursive: true }));

function issue(name: string, issuer: string | null, ...extensions: string[]) {
  const signer = issuer === null ? [] : ["-CA", `${issuer}.pem`, "-CAkey", `${issuer}.key`];
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN=${name}`.split(" ");
  const files = ["-keyout", `${name}.key`, "-out", `${name}.pem`, ...extensions.flatMap((one) => ["-addext", one])];
  execFileSync("openssl", [...request, ...signer, ...files], { cwd: directory, stdio: "ignore" });
  const [pem = "", key = ""] = ["pem", "key"].map((kind) => readFileSync(join(directory, `${name}.${kind}`), "utf8"));
  return { pem, key };
}

const NAME = "subjectAltName=DNS:*.example.org,IP:10.0.0.70";
const root = issue("root", null);
const middle = issue("middle", "root");
const leaf = issue("leaf", "middle", NAME);
const chain = leaf.pem + root.pem + middle.pem;

test("a certificate is refused if a server or its clients could not use it", async () => {
  const forClients = issue("client", "root", NAME, "extendedKeyUsage=clientAuth");
  for (const [certificate, key, problem] of [
    ["", leaf.key, /no certificate/],
    [chain, leaf.pem, /not an unencrypted private key/],
    [chain, root.key, /does not belong/],
    [leaf.pem + middle.pem, leaf.key, /lacks the certificate of CN=root/],
    [middle.pem + root.pem, middle.key, /no DNS name or address/],
    [forClients.pem + root.pem, forClients.key, /a client would refuse it/],
  ] as const)
    await assert.rejects(acceptCertificate(certificate, key), problem);
});

test("servers return to Muster's certificate when their own expires", async () => {
  const { pem, names, host, expiresAtWallMs } = await acceptCertificate(chain, leaf.key);
  assert.deepEqual([names, host], [["*.example.org", "10.0.0.70"], "member.example.org"]);
  const keys = { credential: "", certificate: pem };
  assert.equal(presentedCertificate(keys)?.pem, pem);
  assert.equal(presentedCertificate(keys, expiresAtWallMs), null);
});

test("a member accepts the role's certificates, and no other one of the same authority", async () => {
  const own = issue("muster", null);
  const keys = { credential: own.key + own.pem, certificate: (await acceptCertificate(chain, leaf.key)).pem };
  const isAccepted = (pem: string): Promise<boolean> => {
    const ends = duplexPair();
    const secureContext = createSecureContext({ key: pem, cert: pem });
    return new Promise<boolean>((resolve) => {
      new TLSSocket(ends[0], { isServer: true, secureContext }).on("error", () => undefined);
      const client = connect({ socket: ends[1], ...tlsOptionsOf(keys) });
      client.on("secureConnect", () => resolve(true)).on("error", () => resolve(false));
    }).finally(() => ends.forEach((end) => end.destroy()));
  };
  const neighbour = issue("neighbour", "root", NAME);
  const presented = [keys.credential, keys.certificate, neighbour.key + neighbour.pem];
  assert.deepEqual(await Promise.all(presented.map(isAccepted)), [true, true, false]);
});
