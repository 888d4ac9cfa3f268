import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  certify,
  createAuthority,
  createRequest,
  fingerprintOfKey,
  fingerprintOfRequest,
} from "../../../src/platform/security/certificates.ts";

/** Prints what OpenSSL 3.5 prints, whichever version is installed. */
const VERBOSE_OPENSSL = `#!/bin/sh
case "$*" in *-verify*) echo "Certificate request self-signature verify OK" ;; esac
PATH=\${PATH#*:} exec openssl "$@"
`;

test("a request has the fingerprint of its certificate, whatever else openssl prints", async (t) => {
  const { request } = await createRequest("n2");
  const expected = fingerprintOfKey(await certify(await createAuthority("id"), "id", request, "n2", []));
  assert.equal(await fingerprintOfRequest(request), expected);

  const directory = mkdtempSync(join(tmpdir(), "muster-openssl-"));
  const path = process.env["PATH"];
  t.after(() => {
    process.env["PATH"] = path;
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, "openssl"), VERBOSE_OPENSSL, { mode: 0o755 });
  process.env["PATH"] = `${directory}:${path}`;
  assert.equal(await fingerprintOfRequest(request), expected);
});
