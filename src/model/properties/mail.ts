import { propertyTable } from "./definition.ts";

/** The cluster's SMTP server. */
export const mailProperties = propertyTable([
  {
    name: "SmtpAuthority",
    type: "string",
    default: "",
    description: "Muster's own: the certificate authority of the mail server, in PEM. Empty: those of the system.",
  },
  {
    name: "SmtpFrom",
    type: "string",
    default: "",
    description: "Muster's own: the sender of alerts by mail. Empty: SmtpUser if it is an address, or the recipient.",
  },
  {
    name: "SmtpPassword",
    type: "string",
    default: "",
    secret: true,
    description: "Muster's own: the password for the mail server.",
  },
  {
    name: "SmtpServer",
    type: "string",
    default: "",
    description:
      "Muster's own: the mail server for alerts. HOST[:587] uses STARTTLS, smtps://HOST[:465] uses TLS, " +
      "and plain://HOST[:25] is not encrypted.",
  },
  {
    name: "SmtpUser",
    type: "string",
    default: "",
    description: "Muster's own: the user for the mail server. Empty: it needs no login.",
  },
]);
