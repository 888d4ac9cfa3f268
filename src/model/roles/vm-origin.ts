import { invalid } from "../errors.ts";
import type { InputOf } from "../procedures/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { HIDDEN } from "../secrets.ts";

/** The property CreatedFrom: those options of `vm create` that leave no trace in the hardware. */

type Origin = Pick<InputOf<"vm create">, "image" | "sshKeys" | "userData" | "networkConfig">;

const ITEM_LENGTH_MAX = 4_096;

/** A line of authorized_keys: options if any, the type, and the key in base64. */
const PUBLIC_KEY = /(?:^|\s)(?:ssh|ecdsa|sk)-[\w@.-]+[ \t]+[A-Za-z\d+/]+={0,2}(?:\s|$)/;

/**
 * One key for each line: a script may pass a whole file. cloud-init drops an entry that begins with a comment.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT for any other line. It is not quoted, because it may be of a private key
 */
export function publicKeysIn(texts: readonly string[]): string[] {
  const keys = texts.flatMap((text) => text.match(/\S.*/g) ?? []).filter((line) => !line.startsWith("#"));
  if (keys.every((line) => PUBLIC_KEY.test(line))) return keys;
  throw invalid(
    "sshKeys",
    "give the public key (.pub) in the form of OpenSSH: one line, such as 'ssh-ed25519 AAAA…'. " +
      "To get it from a key of PuTTY: puttygen KEY.ppk -L. From an SSH2 public key: ssh-keygen -i -f KEY",
  );
}

/** Release 0.6.0 took any file for a public key, so its records may have the lines of a private one. */
export function withOnlyPublicKeys(values: PropertyBag): PropertyBag {
  const lines = values["CreatedFrom"] as readonly string[] | undefined;
  const isKept = (line: string): boolean => !line.startsWith("ssh-key ") || PUBLIC_KEY.test(line.slice(8));
  return lines === undefined || lines.every(isKept) ? values : { ...values, CreatedFrom: lines.filter(isKept) };
}

/** The files for cloud-init can hold secrets, so it records only that they were given. */
export function originLines({ image, sshKeys = [], userData, networkConfig }: Origin): string[] {
  return [
    ...(image === undefined ? [] : [`image ${image}`]),
    ...publicKeysIn(sshKeys).map((key) => `ssh-key ${key}`),
    ...(userData === undefined ? [] : ["user-data"]),
    ...(networkConfig === undefined ? [] : ["network-config"]),
  ].filter((line) => line.length <= ITEM_LENGTH_MAX);
}

/** @param values private properties of a Virtual Machine */
export function readOrigin(values: PropertyBag): Origin {
  const lines = (values["CreatedFrom"] ?? []) as readonly string[];
  const all = (key: string): string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1));
  const given = (key: string): string | undefined => (lines.includes(key) ? HIDDEN : undefined);
  return {
    image: all("image")[0],
    sshKeys: all("ssh-key"),
    userData: given("user-data"),
    networkConfig: given("network-config"),
  };
}
