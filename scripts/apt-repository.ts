import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { isInstalled } from "../src/platform/run.ts";

/** Makes a directory with packages a static, signed apt repository. Its one suite serves Debian 12 and 13. */

export const SUMS_FILE = "SHA256SUMS";
const SOURCES_FILE = "muster.sources";
const KEYRING = "muster-archive-keyring";
/** The start of 2020. */
const KEYRING_EPOCH_S = "1577836800";
const DAY_S = 86_400;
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
 * @param option that named it, for errors
 * @returns its fingerprint
 * @throws Error with the next step, also if a program for {@link writeRepository} is missing
 */
export function signingKey(wanted?: string, option = "--key"): string {
  if (!["apt-ftparchive", "gpg", "gpg-agent"].every((program) => isInstalled(program)))
    throw new Error("The apt repository needs apt-ftparchive and gpg. On Debian: apt install apt-utils gpg gpg-agent");
  const keys = secretKeys(wanted);
  if (keys.length === 1) return keys[0]!;
  if (keys.length > 1)
    throw new Error(
      `${option}: gpg has several keys that can sign: ${keys.join(", ")}. ` +
        `Choose one: npm run release -- ${option} ${keys[0]}`,
    );
  throw new Error(
    wanted === undefined
      ? "gpg has no key to sign the apt repository with. Create one, and keep it for later releases: " +
          'gpg --quick-generate-key "Muster packages" ed25519 sign never'
      : `${option}: gpg has no key '${wanted}' that can sign. See: gpg --list-secret-keys`,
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

/** Who signs a repository, and where machines find it. */
export interface RepositoryOptions {
  readonly url: string;
  /** The fingerprint of the key that signs. */
  readonly key: string;
  /** Machines also trust this key, so that it can sign a later release. */
  readonly nextKey?: string | undefined;
  /** apt refuses the index after this time, so a server cannot hold back updates unnoticed. Default: never. */
  readonly validDays?: number | undefined;
}

/** Adds the keyring package, signed checksums and a signed index to a directory with the packages of one version. */
export function writeRepository(directory: string, options: RepositoryOptions): void {
  const { url, key, nextKey = key, validDays } = options;
  // gpg asks for a passphrase on the terminal of its input.
  const run = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd: directory, encoding: "utf8", stdio: ["inherit", "pipe", "inherit"] });
  const sign = (...args: string[]): string => run("gpg", "--local-user", key, "--digest-algo=SHA512", ...args);
  const [, version, architecture] = globSync("muster_*.deb", { cwd: directory })[0]!.split(/_|\.deb$/);
  const sources = `Types: deb
URIs: ${url}
Suites: ${SUITE}
Components: ${COMPONENT}
Architectures: ${architecture}
`;
  const publicKeys = run("gpg", "--armor", "--export-options=export-minimal", "--export", key, nextKey);
  const keyring = join(directory, `${KEYRING}_${version}_all.deb`);
  writeKeyringPackage(keyring, version!, sources, publicKeys);
  writeFileSync(join(directory, SUMS_FILE), run("sha256sum", ...readdirSync(directory).sort()));
  sign("--armor", "--detach-sign", SUMS_FILE);
  const suite = join("dists", SUITE);
  // Object stores do not resolve "./" in a URL.
  const packages = run("apt-ftparchive", "packages", ".").replaceAll(/^Filename: \.\//gm, "Filename: ");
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
    ...(validDays !== undefined && { ValidTime: validDays * DAY_S }),
  };
  const settings = Object.entries(fields).map(([name, value]) => `-oAPT::FTPArchive::Release::${name}=${value}`);
  const release = join(suite, "Release");
  writeFileSync(join(directory, release), run("apt-ftparchive", ...settings, "release", suite));
  sign("--output", join(suite, "InRelease"), "--clearsign", release);
  // The first installation needs an address that no release changes.
  copyFileSync(keyring, join(directory, `${KEYRING}.deb`));
  writeFileSync(join(directory, KEY_FILE), publicKeys);
  // Scripts for release 0.5.0 download this file, which has the key inside.
  const inline = publicKeys.trimEnd().replaceAll(/^$/gm, ".").replaceAll(/^/gm, " ");
  writeFileSync(join(directory, SOURCES_FILE), `${sources}Signed-By:\n${inline}\n`);
}

/** A package can replace the keys later, which a key inside the sources file does not allow. */
function writeKeyringPackage(file: string, version: string, sources: string, publicKeys: string): void {
  const control = readFileSync(new URL("../packaging/debian/control-keyring", import.meta.url), "utf8");
  const [keysPath, sourcesPath] = [`/usr/share/keyrings/${KEYRING}.asc`, `/etc/apt/sources.list.d/${SOURCES_FILE}`];
  const files = {
    [keysPath]: publicKeys,
    // It is not a conffile, which would outlast the keys after `apt remove`, and break every `apt update`.
    [sourcesPath]: `${sources}Signed-By: ${keysPath}\n`,
    "DEBIAN/control": control.replace("@VERSION@", version),
  };
  const stage = mkdtempSync(join(tmpdir(), "muster-keyring-"));
  try {
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(stage, path)), { recursive: true });
      writeFileSync(join(stage, path), content, { mode: 0o644 });
    }
    chmodSync(stage, 0o755);
    // dpkg-deb limits the times of all files to this one, so the same keys give the same package.
    const env = { ...process.env, SOURCE_DATE_EPOCH: KEYRING_EPOCH_S };
    execFileSync("dpkg-deb", ["--root-owner-group", "-Zgzip", "--build", stage, file], { env, stdio: "pipe" });
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}
