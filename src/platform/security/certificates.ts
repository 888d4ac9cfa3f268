import { createPublicKey, randomUUID, X509Certificate } from "node:crypto";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MusterError } from "../../model/errors.ts";
import { fingerprintOfPublicKey } from "../key-ring.ts";
import { failureOf, runProgram } from "../run.ts";

/**
 * The cluster's own certificate authority, made when the cluster is created; nodes show each other certificates that it
 * signed. The work is done by the `openssl` program, which every distribution has and keeps safe.
 */

export interface KeyPair {
  /** PEM. */
  readonly certificate: string;
  /** PEM, not encrypted: it is stored in files that only root reads. */
  readonly key: string;
}

const PROGRAM = "openssl";
const LIMIT_MS = 20_000;
/**
 * Certificates are valid on every date, so that a wrong clock locks no client out (RFC 5280, 4.1.2.5). They are
 * withdrawn by replacing the authority.
 */
const VALIDITY = ["-startdate", "19700101000000Z", "-enddate", "99991231235959Z"];
const NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
/** A certificate with a limited validity, as earlier releases made them, is due so long before it expires. */
const RENEW_BEFORE_MS = 90 * 86_400_000;

/** A new authority for one cluster. @throws MusterError MUSTER_PROGRAM_MISSING, MUSTER_INTERNAL with openssl's words */
export function createAuthority(clusterId: string): Promise<KeyPair> {
  // All clients recognize it by this subject: see isClusterAuthority.
  return selfSigned(`/O=Muster/OU=${clusterId}/CN=Muster cluster`, "keyUsage=critical,keyCertSign,cRLSign");
}

/** A certificate that vouches for itself alone; who knows its fingerprint knows the machine. */
export function createIdentity(name: string): Promise<KeyPair> {
  return selfSigned(`/O=Muster/CN=${name}`, "extendedKeyUsage=serverAuth");
}

/** One key and certificate for a group of servers, which accept it from each other in both directions. */
export function createSharedIdentity(name: string): Promise<KeyPair> {
  // Trusted certificates are looked up by their subject, and two are trusted during a rotation.
  return selfSigned(`/O=Muster/OU=${randomUUID()}/CN=${name}`, "extendedKeyUsage=serverAuth,clientAuth");
}

async function selfSigned(subject: string, extension: string): Promise<KeyPair> {
  const { key, request } = await createRequest("self");
  return { key, certificate: await sign({ key }, request, subject, ["basicConstraints=critical,CA:true", extension]) };
}

/**
 * A key that never leaves its machine, and the request to certify it.
 *
 * @param existingKey PEM; absent = a new key is made
 */
export function createRequest(
  node: string,
  existingKey?: string,
): Promise<{ readonly key: string; readonly request: string }> {
  return inDirectory(async (directory) => {
    const key = join(directory, "key");
    if (existingKey !== undefined) writeFileSync(key, existingKey, { mode: 0o600 });
    const keyArgs = existingKey === undefined ? [...NEW_KEY, "-keyout", key] : ["-key", key];
    const request = await openssl(["req", "-new", ...keyArgs, "-subj", `/CN=${node}`]);
    return { key: readFileSync(key, "utf8"), request };
  });
}

/**
 * The public half of the key in a request, as a fingerprint. @throws MusterError when it is not a request. OpenSSL 3.0
 * refuses a wrong signature only in {@link certify}
 */
export function fingerprintOfRequest(request: string): Promise<string> {
  return inDirectory(async (directory) => {
    const path = join(directory, "request");
    writeFileSync(path, request);
    // Newer versions of OpenSSL print the result of the check on standard output, so the key goes to a file.
    const key = join(directory, "key");
    await openssl(["req", "-in", path, "-verify", "-noout", "-pubkey", "-out", key]).catch((error: unknown) => {
      throw new MusterError(
        "MUSTER_INVALID_ARGUMENT",
        { field: "request", problem: "it is not a certificate request" },
        { cause: error },
      );
    });
    return fingerprintOfPublicKey(createPublicKey(readFileSync(key)));
  });
}

/** The same of a certificate that was made of the request. @throws Error when it is none */
export function fingerprintOfKey(certificate: string): string {
  return fingerprintOfPublicKey(new X509Certificate(certificate).publicKey);
}

/**
 * Certifies the key of a request for a node; the subject and the names in it are the authority's choice, not the
 * request's.
 */
export function certify(
  authority: KeyPair,
  clusterId: string,
  request: string,
  node: string,
  names: readonly string[],
): Promise<string> {
  const alternatives = [...new Set([node, ...names])].map((name) => (isIP(name) === 0 ? `DNS:${name}` : `IP:${name}`));
  return sign(authority, request, `/O=Muster/OU=${clusterId}/CN=${node}`, [
    "basicConstraints=critical,CA:false",
    "keyUsage=critical,digitalSignature",
    "extendedKeyUsage=serverAuth,clientAuth",
    `subjectAltName=${alternatives.join(",")}`,
  ]);
}

/** Before OpenSSL 3.4, only `openssl ca` can set the dates. A signer without a certificate signs its own request. */
function sign(
  signer: { readonly key: string; readonly certificate?: string },
  request: string,
  subject: string,
  extensions: readonly string[],
): Promise<string> {
  const configuration = [
    ["[ca]", "default_ca=own"],
    ["[own]", "database=index", "new_certs_dir=.", "rand_serial=yes", "default_md=sha256", "policy=names"],
    ["[names]", "organizationName=optional", "organizationalUnitName=optional", "commonName=supplied"],
    ["[extensions]", "subjectKeyIdentifier=hash", "authorityKeyIdentifier=keyid", ...extensions],
  ];
  const files = { ...signer, request, index: "", configuration: `${configuration.flat().join("\n")}\n` };
  const issuer = signer.certificate === undefined ? ["-selfsign"] : ["-cert", "certificate"];
  const inputs = ["-config", "configuration", "-extensions", "extensions", "-keyfile", "key", "-in", "request"];
  return inDirectory((directory) => {
    for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content, { mode: 0o600 });
    return openssl(["ca", "-batch", "-notext", ...inputs, ...issuer, ...VALIDITY, "-subj", subject], directory);
  });
}

/** Whether a certificate is not valid yet, or expires within 90 days. @param nowMs wall time */
export function isOutOfDate(certificate: string, nowMs: number): boolean {
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  return nowMs < validFromDate.getTime() || nowMs > validToDate.getTime() - RENEW_BEFORE_MS;
}

/** Whether the authority has signed the certificate, and for all of these addresses. */
export function isIssuedFor(certificate: string, authority: string, addresses: readonly string[]): boolean {
  const parsed = new X509Certificate(certificate);
  return (
    parsed.verify(new X509Certificate(authority).publicKey) &&
    addresses.every((address) => parsed.checkIP(address) !== undefined)
  );
}

/**
 * The fingerprint of a certificate: SHA-256 in hexadecimal, without colons.
 *
 * @throws Error when it is not a certificate
 */
export function fingerprint(certificate: string | Buffer): string {
  return new X509Certificate(certificate).fingerprint256.replaceAll(":", "").toLowerCase();
}

async function inDirectory<Result>(action: (directory: string) => Promise<Result>): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), "muster-certificate-"));
  try {
    chmodSync(directory, 0o700);
    return await action(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function openssl(args: readonly string[], directory?: string): Promise<string> {
  const result = await runProgram(PROGRAM, args, LIMIT_MS, { directory }).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code !== "ENOENT") throw MusterError.from(cause);
    throw new MusterError("MUSTER_PROGRAM_MISSING", { program: PROGRAM, package: "openssl" }, { cause });
  });
  if (result.code === 0) return result.output;
  const problem = `${PROGRAM} ${args[0] ?? ""}: ${failureOf(result).slice(-500)}`;
  throw new MusterError("MUSTER_INTERNAL", { problem });
}
