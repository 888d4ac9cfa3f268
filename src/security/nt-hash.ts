import { execFileSync } from "node:child_process";

const SCRIPT = 'process.stdout.write(crypto.hash("md4", fs.readFileSync(0)))';

/**
 * What NTLM keeps of a password (MS-NLMP 3.3.1), as hexadecimal digits. OpenSSL has MD4 only in its legacy provider,
 * which is loaded in a process of its own.
 */
export function ntHash(password: string): string {
  const input = Buffer.from(password, "utf16le");
  return execFileSync(process.execPath, ["--openssl-legacy-provider", "--eval", SCRIPT], { input, encoding: "utf8" });
}
