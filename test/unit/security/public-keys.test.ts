import assert from "node:assert/strict";
import { test } from "node:test";
import { originLines } from "../../../src/model/roles/vm-origin.ts";

test("a guest records only public keys, and the refusal of another file quotes none of it", () => {
  const keys = ["ssh-ed25519 AAAAC3Nz me@home", 'from="10.0.0.1" ecdsa-sha2-nistp256 AAAAE2Vj='];
  assert.deepEqual(
    originLines({ sshKeys: [`# ours\r\n${keys.join("\r\n")}\r\n`] }),
    keys.map((key) => `ssh-key ${key}`),
  );
  for (const text of [
    "PuTTY-User-Key-File-3: ssh-ed25519\nEncryption: none\nPrivate-Lines: 1\nAAAAhush\n",
    "---- BEGIN SSH2 PUBLIC KEY ----\nAAAAhush\n---- END SSH2 PUBLIC KEY ----\n",
    `${keys[0]}\nhush`,
  ])
    assert.throws(() => originLines({ sshKeys: [text] }), /^(?!.*hush).*give the public key/s);
});
