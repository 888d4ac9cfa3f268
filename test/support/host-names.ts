import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { certify, createAuthority, createIdentity, createRequest } from "../../src/platform/security/certificates.ts";
import { fingerprint } from "../../src/platform/security/certificates.ts";
import type { KeyPair } from "../../src/platform/security/certificates.ts";

/**
 * Asserts that a client checks the host name unless it trusts only authorities of clusters.
 *
 * @param ask tries each of these connections in the file, and ignores errors
 */
export async function assertHostNamesChecked(
  context: TestContext,
  ask: (file: string, names: readonly string[]) => Promise<unknown>,
): Promise<void> {
  const received = new Set<string>();
  const { key, request } = await createRequest("n1");
  const serve = async (authority: KeyPair, names: readonly string[]): Promise<{ addresses: string[] }> => {
    const cert = (await certify(authority, "c1", request, "n1", names)) + authority.certificate;
    const server = createServer({ key, cert }, ({ headers }, response) => {
      received.add(headers.authorization!.replace("Bearer ", ""));
      response.writeHead(500).end("{}");
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    context.after(() => server.close());
    return { addresses: [`https://127.0.0.1:${(server.address() as AddressInfo).port}`] };
  };
  const [own, other, foreign] = [await createAuthority("c1"), await createAuthority("c2"), await createIdentity("CA")];
  const [node, named, stranger] = [await serve(own, []), await serve(foreign, ["127.0.0.1"]), await serve(foreign, [])];
  const accepted = {
    own: { ...node, authority: own.certificate },
    "own-fingerprint": { ...node, fingerprint: fingerprint(own.certificate) },
    "two-clusters": { ...node, authority: `# Two clusters\n${other.certificate}${own.certificate}` },
    named: { ...named, authority: foreign.certificate },
    "named-fingerprint": { ...named, fingerprint: fingerprint(foreign.certificate) },
  };
  const refused = {
    foreign: { ...stranger, authority: foreign.certificate },
    "foreign-fingerprint": { ...stranger, fingerprint: fingerprint(foreign.certificate) },
    "foreign-first": { ...stranger, authority: foreign.certificate + own.certificate },
    "foreign-last": { ...stranger, authority: own.certificate + foreign.certificate },
    "other-label": { ...stranger, authority: own.certificate + foreign.certificate.replaceAll(" CERT", " X509 CERT") },
  };
  const entries = Object.entries({ ...accepted, ...refused }).map(([name, one]) => [name, { ...one, token: name }]);
  const directory = mkdtempSync(join(tmpdir(), "muster-host-names-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "connections.json");
  writeFileSync(file, JSON.stringify(Object.fromEntries(entries)), { mode: 0o600 });
  await ask(file, Object.keys({ ...accepted, ...refused }));
  assert.deepEqual([...received], Object.keys(accepted));
}
