import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { mailSettingsOf, recipientsOf } from "../../model/alerts/mail.ts";
import { isWebAddress } from "../../model/alerts/records.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { authorities } from "../../platform/authorities.ts";
import { hangSignal } from "../../platform/clock.ts";
import { runProgram } from "../../platform/run.ts";
import { environmentOf } from "./message.ts";
import type { AlertMessage } from "./message.ts";

const ANSWER_LIMIT_MS = 10_000;
const PROGRAM_LIMIT_MS = 30_000;

/**
 * Sends one message.
 *
 * @param to a web address, mail addresses, or a command line
 * @param indication the same for a management tool, in CIM-XML
 * @param mail with the password in clear text
 * @returns null = it has arrived; otherwise why not, as the end of a sentence, without what may be secret in `to`
 */
export async function deliver(
  to: string,
  message: AlertMessage,
  indication?: string,
  mail = mailSettingsOf({}),
): Promise<string | null> {
  const recipients = recipientsOf(to);
  if (recipients !== null) return (await import("./mail.ts")).sendMail(mail, recipients, message);
  if (!isWebAddress(to)) return run(to, message);
  return indication === undefined
    ? post(new URL(to), JSON.stringify(message), { "content-type": "application/json" })
    : post(new URL(to), indication, EXPORT);
}

/** A listener of CIM-XML wants to know what comes (DSP0200). */
const EXPORT = {
  "content-type": 'application/xml; charset="utf-8"',
  CIMExport: "MethodRequest",
  CIMExportMethod: "ExportIndication",
};

/** Only the status counts: the response body may repeat the address. */
function post(url: URL, body: string, headers: Readonly<Record<string, string>>): Promise<string | null> {
  const options = {
    method: "POST",
    headers: { ...headers, "content-length": Buffer.byteLength(body), "user-agent": "muster" },
    agent: false as const,
    signal: hangSignal(ANSWER_LIMIT_MS),
  };
  return new Promise((resolve) => {
    const call =
      url.protocol === "https:" ? httpsRequest(url, { ...options, ca: authorities() }) : httpRequest(url, options);
    call.on("response", (response) => {
      const { statusCode: status = 0 } = response;
      response.on("error", () => undefined);
      response.destroy();
      resolve(status >= 200 && status < 300 ? null : `${url.host} answered with status ${status}`);
    });
    call.on("error", (error: NodeJS.ErrnoException) =>
      resolve(
        error.name === "AbortError" || error.name === "TimeoutError"
          ? `${url.host} did not answer within ${ANSWER_LIMIT_MS / 1_000} s`
          : `${url.host} cannot be reached: ${error.code ?? error.message}`,
      ),
    );
    call.end(body);
  });
}

/** Discard the output: it may repeat the arguments. */
async function run(line: string, message: AlertMessage): Promise<string | null> {
  const [name = "", ...args] = parseCommandLine(line);
  try {
    const { code, signal, killedFor } = await runProgram(name, args, PROGRAM_LIMIT_MS, {
      environment: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", LANG: "C.UTF-8", ...environmentOf(message) },
      directory: "/",
      input: `${JSON.stringify(message)}\n`,
      hasOwnGroup: true,
      discardsOutput: true,
    });
    if (killedFor !== null) return `${name} did not exit within ${PROGRAM_LIMIT_MS / 1_000} s`;
    return code === 0 ? null : `${name} failed with ${code === null ? signal : `exit code ${code}`}`;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ENOENT" ? `${name} does not exist` : `${name} cannot be started: ${code}`;
  }
}
