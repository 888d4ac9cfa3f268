import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";

/** The name that clients expect in the certificate of a role, at each of its addresses. */
export const SERVER_NAME = "database.example.org";

const ISSUE = `chmod 755 .; new="openssl req -x509 -newkey rsa:2048 -noenc -days 90"
$new -subj /CN=authority -keyout authority.key -out authority.pem -addext keyUsage=keyCertSign
$new -subj /CN=database -CA authority.pem -CAkey authority.key -keyout key.pem -out leaf.pem \
  -addext basicConstraints=CA:false -addext subjectAltName=DNS:${SERVER_NAME}
cat leaf.pem authority.pem > chain.pem`;

/**
 * Makes an authority, and a certificate that it has signed.
 *
 * @param shared a directory that all hosts see
 * @returns the file that clients trust, and the options of `postgresql set-certificate`
 */
export function issueCertificate(shared: string): { readonly authority: string; readonly options: string } {
  const directory = mkdtempSync(join(shared, "certificate-"));
  execFileSync("sh", ["-ec", ISSUE], { cwd: directory, stdio: "pipe" });
  return {
    authority: join(directory, "authority.pem"),
    options: `--certificate ${directory}/chain.pem --key ${directory}/key.pem`,
  };
}
