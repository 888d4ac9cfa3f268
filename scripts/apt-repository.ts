import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { isInstalled } from "../src/platform/run.ts";

/** Makes a directory with packages a static, signed apt repository. Its one suite serves Debian 12 and 13. */

export const SOURCES_FILE = "muster.sources";
const KEY_FILE = "muster.asc";
const SUITE = "stable";
const COMPONENT = "main";

/** @throws Error unless apt can use it */
export function checkUrl(url: string): void {
  if (!/^(https?:\/\/|file:\/)\S+$/.test(url))
    throw new Error(`--url: '${url}' must start with https://, http:// or file:/, and have no spaces`);
}

/**
 * Finds the key to sign with in the user's keyring.
 *
 * @param wanted anything by which gpg finds a key; default: the only one that can sign
 * @returns its fingerprint
 * @throws Error with the next step, also if a program for {@link writeRepository} is missing
 */
export function signingKey(wanted?: string): string {
  if (!["apt-ftparchive", "gpg", "gpg-agent"].every((program) => isInstalled(program)))
    throw new Error("The apt repository needs apt-ftparchive and gpg. On Debian: apt install apt-utils gpg gpg-agent");
  const keys = secretKeys(wanted);
  if (keys.length === 1) return keys[0]!;
  if (keys.length > 1)
    throw new Error(
      `--key: gpg has several keys that can sign: ${keys.join(", ")}. Choose one: npm run release -- --key ${keys[0]}`,
    );
  throw new Error(
    wanted === undefined
      ? "gpg has no key to sign the apt repository with. Create one, and keep it for later releases: " +
          'gpg --quick-generate-key "Muster packages" ed25519 sign never'
      : `--key: gpg has no key '${wanted}' that can sign. See: gpg --list-secret-keys`,
  );
}

/** The fingerprints of those that can sign now. */
function secretKeys(wanted: string | undefined): string[] {
  const args = ["--batch", "--with-colons", "--list-secret-keys", "--", ...(wanted === undefined ? [] : [wanted])];
  // gpg fails if no key has that name.
  const { stdout } = spawnSync("gpg", args, { encoding: "utf8" });
  // Field 12 has a capital S if the key or a subkey can sign, and has neither expired nor been revoked.
  return [...stdout.matchAll(/^sec:(?:[^:\n]*:){10}\w*S.*\nfpr:+(\w+):/gm)].map(([, fingerprint]) => fingerprint!);
}

/** Adds the signed index, the public key and a sources file. @param url where machines will find the directory */
export function writeRepository(directory: string, { url, key }: { readonly url: string; readonly key: string }): void {
  // gpg asks for a passphrase on the terminal of its input.
  const run = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd: directory, encoding: "utf8", stdio: ["inherit", "pipe", "inherit"] });
  const suite = join("dists", SUITE);
  // Object stores do not resolve "./" in a URL.
  const packages = run("apt-ftparchive", "packages", ".").replaceAll(/^Filename: \.\//gm, "Filename: ");
  const architecture = /^Architecture: (?!all$)(\w+)$/m.exec(packages)![1]!;
  const index = join(directory, suite, COMPONENT, `binary-${architecture}`);
  mkdirSync(index, { recursive: true });
  writeFileSync(join(index, "Packages"), packages);
  writeFileSync(join(index, "Packages.gz"), gzipSync(packages));
  const fields = {
    Origin: "Muster",
    Label: "Muster",
    Suite: SUITE,
    Codename: SUITE,
    Components: COMPONENT,
    Architectures: architecture,
  };
  const options = Object.entries(fields).map(([name, value]) => `-oAPT::FTPArchive::Release::${name}=${value}`);
  const release = join(suite, "Release");
  writeFileSync(join(directory, release), run("apt-ftparchive", ...options, "release", suite));
  run("gpg", "--local-user", key, "--digest-algo=SHA512", "--output", join(suite, "InRelease"), "--clearsign", release);
  const publicKey = run("gpg", "--armor", "--export-options=export-minimal", "--export", key);
  writeFileSync(join(directory, KEY_FILE), publicKey);
  // With the key inside, one file is all that a machine needs, and apt trusts the key for this repository only.
  const lines = [
    "Types: deb",
    `URIs: ${url}`,
    `Suites: ${SUITE}`,
    `Components: ${COMPONENT}`,
    `Architectures: ${architecture}`,
    "Signed-By:",
    ...publicKey
      .trimEnd()
      .split("\n")
      .map((line) => ` ${line || "."}`),
  ];
  writeFileSync(join(directory, SOURCES_FILE), `${lines.join("\n")}\n`);
}
