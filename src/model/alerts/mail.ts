import { invalid } from "../errors.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { mailProperties } from "../properties/mail.ts";

/** Alerts by mail: their recipients, and the cluster's SMTP server (docs/how-to/alerts.md). */

export type MailSettings = Readonly<Record<(typeof mailProperties)[number]["name"], string>>;

export interface MailServer {
  readonly host: string;
  readonly port: number;
  readonly encryption: "starttls" | "tls" | "none";
}

/** A mail address. It cannot begin with a slash or a quote, as the command line of a program does. */
const ADDRESS = /^[\w+=%-][\w.+=%'-]{0,63}@[a-z0-9][a-z0-9.-]{0,252}$/i;
const SERVER = /^(?:(smtps?|plain):\/\/)?(?:([a-z0-9][\w.-]*)|\[([\da-f:]+)\])(?::(\d{1,5}))?\/?$/i;
const TLS_PORT = 465;
const PORTS: Readonly<Record<string, number>> = { smtp: 587, smtps: TLS_PORT, plain: 25 };

/** The recipients of an alert; null = its target is not a list of mail addresses. */
export function recipientsOf(to: string): string[] | null {
  const all = to.split(",").map((one) => one.trim());
  return all.every((one) => ADDRESS.test(one)) ? all : null;
}

/** The mail settings among the properties of a cluster. */
export function mailSettingsOf(properties: PropertyBag): MailSettings {
  return Object.fromEntries(mailProperties.map(({ name }) => [name, String(properties[name] ?? "")])) as MailSettings;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT, without repeating the text: it may have a password */
export function readMailServer(text: string): MailServer {
  const [, given = "smtp", name, address, digits] = SERVER.exec(text) ?? [];
  const scheme = given.toLowerCase();
  const host = name ?? address;
  const port = digits === undefined ? PORTS[scheme]! : Number(digits);
  if (host === undefined || port < 1 || port > 65_535)
    throw invalid("SmtpServer", "write HOST[:PORT], smtps://HOST[:PORT] or plain://HOST[:PORT]");
  const isTls = scheme === "smtps" || port === TLS_PORT;
  return { host, port, encryption: scheme === "plain" ? "none" : isTls ? "tls" : "starttls" };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkMailSettings({ SmtpServer, SmtpFrom, SmtpUser }: MailSettings): void {
  if (SmtpFrom !== "" && !ADDRESS.test(SmtpFrom))
    throw invalid("SmtpFrom", "an address such as muster@example.org is required");
  if (SmtpServer !== "" && readMailServer(SmtpServer).encryption === "none" && SmtpUser !== "")
    throw invalid("SmtpUser", "a password is sent only over TLS. Clear SmtpUser, or remove plain:// from SmtpServer");
}
