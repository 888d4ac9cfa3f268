import { md4 } from "js-md4";

/** The hash that NTLM keeps of a password (MS-NLMP 3.3.1), in hexadecimal. Node has MD4 only in a legacy provider. */
export function ntHash(password: string): string {
  return md4(Buffer.from(password, "utf16le"));
}
