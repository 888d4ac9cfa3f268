import assert from "node:assert/strict";
import { createCipheriv, randomBytes } from "node:crypto";
import { after, test } from "node:test";
import { DATAGRAM_BYTES_MAX } from "../../../../src/engine/contract.ts";
import { AesGcm, KEY_BYTES, NONCE_BYTES } from "../../../../src/engine/corosync/aes-gcm.ts";

const [key, nonce, header] = [randomBytes(KEY_BYTES), randomBytes(NONCE_BYTES), randomBytes(34)];
const own = new AesGcm(key);
after(() => own.close());

test("it writes and reads the very bytes of node:crypto, which earlier builds use", () => {
  for (const bytes of [0, 1, 15, 16, 17, 100, 0, 5_000, DATAGRAM_BYTES_MAX]) {
    const [fresh, payload] = [randomBytes(NONCE_BYTES), randomBytes(bytes)];
    const cipher = createCipheriv("aes-256-gcm", key, fresh).setAAD(header);
    const expected = Buffer.concat([header, cipher.update(payload), cipher.final(), cipher.getAuthTag()]);
    assert.deepEqual(own.seal(fresh, header, payload), expected);
    assert.deepEqual(own.open(fresh, header.length, expected), payload);
  }
});

test("a message that was changed or cut anywhere is refused, and the next one is read", () => {
  for (const payload of [Buffer.alloc(0), randomBytes(40)]) {
    const message = own.seal(nonce, header, payload);
    for (let at = 0; at < message.length; at++) {
      assert.equal(own.open(nonce, header.length, Buffer.from(message.with(at, message[at]! ^ 1))), null);
      assert.equal(own.open(nonce, header.length, message.subarray(0, at)), null);
      assert.deepEqual(own.open(nonce, header.length, message), payload);
    }
    assert.equal(own.open(randomBytes(NONCE_BYTES), header.length, message), null);
  }
});

test("a key that is closed does nothing", () => {
  const closed = new AesGcm(key);
  const message = closed.seal(nonce, header, header);
  closed.close();
  closed.close();
  assert.equal(closed.open(nonce, header.length, message), null);
  assert.throws(() => closed.seal(nonce, header, header), /could not be encrypted/);
});
