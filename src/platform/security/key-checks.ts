import { createPrivateKey, X509Certificate } from "node:crypto";
import type { KeyPair } from "./certificates.ts";
import { readChecked } from "./checked-file.ts";
import type { FileCheck } from "./checked-file.ts";

/** Validates the content of key, token and certificate files. */

/** corosync takes 128 to 4096 bytes. */
export const ENGINE_KEY_BYTES = 256;

export const CLUSTER_KEY = textCheck("a key of 64 hexadecimal digits", /^[0-9a-f]{64}$/i);
export const ROOT_TOKEN = textCheck("a token of at least 32 characters", /^[!-~]{32,}$/);
/** Returns the key in base64. */
export const ENGINE_KEY: FileCheck<string> = {
  expected: `a key of ${ENGINE_KEY_BYTES} bytes`,
  parse: (content) => (content.length === ENGINE_KEY_BYTES ? content.toString("base64") : null),
};
export const PRIVATE_KEY: FileCheck<string> = {
  expected: "a private key",
  parse: (content) => (createPrivateKey(content), content.toString()),
};

function textCheck(expected: string, pattern: RegExp): FileCheck<string> {
  return { expected, parse: (content) => pattern.exec(content.toString().trim())?.[0] ?? null };
}

/** @param key PEM, from the file `keyPath` */
export function certificateCheck(key: string, keyPath: string): FileCheck<string> {
  return {
    expected: `a certificate for the key in ${keyPath}`,
    parse: (content) =>
      new X509Certificate(content).checkPrivateKey(createPrivateKey(key)) ? content.toString() : null,
  };
}

/** A certificate and its key. @throws MusterError MUSTER_FILE_DAMAGED with `remedy` */
export function readKeyPair(certificatePath: string, keyPath: string, remedy: string): KeyPair {
  const key = readChecked(keyPath, PRIVATE_KEY, remedy);
  return { key, certificate: readChecked(certificatePath, certificateCheck(key, keyPath), remedy) };
}
