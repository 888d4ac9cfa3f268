const CAUSES: readonly (readonly [pattern: RegExp, clause: string])[] = [
  [/ENOTFOUND|EAI_AGAIN/, "its name is not found in DNS"],
  [/ECONNREFUSED/, "it refuses the connection"],
  [/EHOSTUNREACH|ENETUNREACH/, "there is no route to it"],
  [/wrong version number|packet length too long/, "it does not use TLS on this port"],
  [/certificate has expired/, "its certificate has expired"],
];
const UNKNOWN_AUTHORITY = /self.signed certificate|unable to (verify the first|get (local )?issuer) certificate/;
const OTHER_NAME = /does not match certificate's altnames: ([^]*)/;
const TEXT_MAX = 300;

/**
 * Why a TLS connection to a server has failed, as a clause about that server.
 *
 * @param setting where an administrator names its certificate authority
 */
export function connectionProblem(error: unknown, setting: string): string {
  const { code = "", message = "" } = error as NodeJS.ErrnoException;
  if (UNKNOWN_AUTHORITY.test(message)) return `its certificate is from an unknown authority. Give that in ${setting}`;
  const [, names] = OTHER_NAME.exec(message) ?? [];
  if (names !== undefined) return `its certificate is for another name (${oneLine(names)})`;
  return CAUSES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1] ?? oneLine(message || String(code));
}

/** The text of another server, made fit for a message. */
export function oneLine(text: string): string {
  return text
    .replaceAll(/[\p{C}\s]+/gu, " ")
    .trim()
    .slice(0, TEXT_MAX)
    .replace(/\.$/, "");
}
