import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { connect } from "node:tls";
import type { TLSSocket } from "node:tls";
import { createSecureServer } from "../../../src/api/secure-server.ts";
import type { SecureServer } from "../../../src/api/secure-server.ts";
import { checkApiCertificate, readApiCertificate } from "../../../src/platform/security/api-certificate.ts";
import { certify, createAuthority, createRequest, fingerprint } from "../../../src/platform/security/certificates.ts";
import type { KeyPair } from "../../../src/platform/security/certificates.ts";
import { connectPinned } from "../../../src/platform/security/pinned.ts";
import { Secrets } from "../../../src/platform/security/secrets.ts";
import { sealCommand } from "../../../src/service/admission/secret-values.ts";
import { CertificateWatch } from "../../../src/service/checks/certificate-watch.ts";
import { clusterPaths } from "../../../src/service/directory/cluster-files.ts";
import { Driver } from "../core/driver.ts";

const NAME = "muster.example.com";
const DAY_S = 86_400;

/** A certificate like those of a public authority: it expires, and has an RSA key. */
function publicCertificate(directory: string, days: number, names = `DNS:${NAME}`): string {
  const paths = ["certificate.pem", "key.pem"].map((name) => join(directory, name));
  const args = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", String(days), "-subj", `/CN=${NAME}`];
  execFileSync("openssl", [...args, "-addext", `subjectAltName=${names}`, "-out", paths[0]!, "-keyout", paths[1]!], {
    stdio: "ignore",
  });
  return paths.map((path) => readFileSync(path, "utf8")).join("");
}

describe("the certificate that browsers and tools see", () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-certificate-"));
  let authority: KeyPair;
  let node: KeyPair;
  let secure: SecureServer;
  let port: number;

  before(async () => {
    authority = await createAuthority("a-cluster");
    const { key, request } = await createRequest("n1");
    const certificate = await certify(authority, "a-cluster", request, "n1", ["127.0.0.1"]);
    node = { certificate, key };
    writeFileSync(clusterPaths.authority(directory), authority.certificate);
    writeFileSync(clusterPaths.certificate(directory), certificate);
    writeFileSync(clusterPaths.certificateKey(directory), key);
    secure = createSecureServer(directory, (_request, response) => void response.end("it is"));
    await new Promise<void>((resolve) => secure.server.listen(0, "127.0.0.1", resolve));
    ({ port } = secure.server.address() as AddressInfo);
  });
  after(() => {
    secure.server.close();
    secure.server.closeAllConnections();
    rmSync(directory, { recursive: true, force: true });
  });

  /** Like a browser, trusts only known authorities. */
  function open(ca: string, servername: string = NAME): Promise<TLSSocket> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host: "127.0.0.1", port, servername, ca }, () => resolve(socket));
      socket.once("error", reject);
    });
  }

  test("is replaced from the next connection on; nodes still see the cluster's own", async () => {
    await assert.rejects(open(publicCertificate(directory, 90)), /certificate/);
    const first = publicCertificate(directory, 1);
    secure.show(first);
    const connection = await open(first);
    const second = publicCertificate(directory, 90);
    secure.show(second);
    (await open(second)).destroy();
    await assert.rejects(open(first), /certificate/);
    assert.ok(connection.writable, "who is connected stays so");
    connection.destroy();

    const pin = { authority: fingerprint(authority.certificate) };
    (await connectPinned(new URL(`https://127.0.0.1:${port}`), pin, 10_000)).destroy();

    secure.show("");
    await assert.rejects(open(second), /certificate/);
  });

  test("is not shown to clients that use an address or a name which it does not cover", async () => {
    secure.show(publicCertificate(directory, 90));
    const ca = authority.certificate;
    // As Prometheus does, with the address of a node and authority.pem.
    (await open(ca, "")).destroy();
    const byName = connect({ host: "127.0.0.1", port, servername: "n1", ca, checkServerIdentity: () => undefined });
    await once(byName, "secureConnect");
    byName.destroy();
    const withAddress = publicCertificate(directory, 90, "IP:127.0.0.1");
    secure.show(withAddress);
    (await open(withAddress, "")).destroy();
  });

  test("is refused with the key of the authority in its chain", () => {
    const chain = `${node.certificate}\n${authority.certificate}\n`;
    assert.throws(() => checkApiCertificate(chain + authority.key), /the key belongs to the authority/);
    checkApiCertificate(chain + node.key);
    const selfSigned = publicCertificate(directory, 1);
    checkApiCertificate(selfSigned + selfSigned);
  });

  test("is refused after it has expired, and before it is valid", () => {
    const text = publicCertificate(directory, 1);
    const dayMs = 1_000 * DAY_S;
    assert.throws(() => checkApiCertificate(text, Date.now() + 2 * dayMs), /the certificate expired at \d{4}-/);
    assert.throws(() => checkApiCertificate(text, Date.now() - dayMs), /is not valid before \d{4}-/);
    checkApiCertificate(text);
  });

  test("causes a warning from two weeks before it expires, and after that", () => {
    const secrets = new Secrets(Buffer.alloc(32, 1), "a-cluster");
    const driver = Driver.started(3);
    const watch = new CertificateWatch(secrets);
    const problemIn = (days: number): string | null => watch.problem(driver.state, Date.now() + days * DAY_S * 1_000);
    assert.equal(problemIn(0), null, "the cluster's own is for nodes");
    const ApiCertificate = publicCertificate(directory, 90);
    driver.do(sealCommand(driver.state, secrets, { verb: "cluster.set", properties: { ApiCertificate } }));
    assert.equal(problemIn(70), null);
    assert.match(problemIn(80)!, /expires on \d{4}-/);
    assert.match(problemIn(91)!, /expired on .*refuse/);
  });

  test("is read in any order, and refused with what is wrong", () => {
    const text = publicCertificate(directory, 1);
    const [certificate = "", key = ""] = text.split(/(?<=END CERTIFICATE-----\n)/);
    const read = readApiCertificate(`${key}\n${authority.certificate}\n${certificate}`);
    assert.equal(new X509Certificate(read.chain).subject, `CN=${NAME}`);
    assert.equal(read.chain.match(/BEGIN/g)?.length, 2);
    assert.equal(read.names, `DNS:${NAME}`);
    assert.ok(Math.abs(read.untilMs / 1_000 - Date.now() / 1_000 - DAY_S) < 600);
    assert.throws(() => readApiCertificate(key), /no certificate/);
    assert.throws(() => readApiCertificate(certificate), /no private key/);
    assert.throws(() => readApiCertificate(authority.certificate + key), /belongs to another/);
    assert.throws(() => readApiCertificate(certificate + key.replaceAll(/[A-Z]{4}/g, "AAAA")), /private key/);
  });
});
