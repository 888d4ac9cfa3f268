import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface ServerCertificate {
  readonly key: string;
  readonly cert: string;
  readonly keyFile: string;
  readonly certFile: string;
}

/** A certificate for an address that is its own authority. */
export function serverCertificate(directory: string, name: string, address = "127.0.0.1"): ServerCertificate {
  const [keyFile, certFile] = [join(directory, `${name}.key`), join(directory, `${name}.pem`)];
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -subj /CN=${name}`.split(" ");
  const more = ["-addext", `subjectAltName=IP:${address}`, "-keyout", keyFile, "-out", certFile];
  execFileSync("openssl", [...request, ...more], { stdio: "ignore" });
  return { key: readFileSync(keyFile, "utf8"), cert: readFileSync(certFile, "utf8"), keyFile, certFile };
}
