import { field, flag, name, optional, secret } from "../commands/field.ts";
import type { DomainOutcome } from "../domain.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { shownAs } from "./field.ts";

export interface DomainAnswer extends Omit<ProcedureOutcome, "object">, DomainOutcome {}

/**
 * A text for the directory. It goes into LDIF and into the input of programs, where a control character could begin
 * another line.
 */
export const directoryText = (description: string) =>
  field<string>({ type: "string", pattern: "^[^\\x00-\\x1f]+$", maxLength: 512 }, description, "text");

const group = shownAs("role", name("a file server"));
const ou = optional(shownAs("dn", directoryText("where a new computer object goes, as OU=Servers,DC=example,DC=org")));
const force = optional(flag("do not contact the domain: the account and the DNS record stay as they are"));
const answers = answer<DomainAnswer>();

/** Active Directory: docs/how-to/active-directory.md. */
export const domainProcedures = {
  "cluster join-domain": procedure({
    api: "POST /domain/join",
    subject: null,
    description: "Give the cluster a computer account in Active Directory, or repair that account",
    arguments: ["domain"],
    fields: {
      domain: shownAs("domain", directoryText("its name in DNS")),
      user: directoryText("someone who may create the computer object, or has full control of a prestaged one"),
      password: secret(directoryText("it is not stored")),
      name: optional(directoryText("of the account, at most 15 characters; default: the name of the cluster")),
      ou,
    },
    answers,
  }),
  "cluster leave-domain": procedure({
    api: "POST /domain/leave",
    subject: null,
    description: "Remove the cluster's name from DNS, and forget its computer account",
    inQuery: ["force"],
    fields: { force },
    answers,
  }),
  "cluster change-domain-password": procedure({
    api: "POST /domain/change-password",
    subject: null,
    description: "Change the password of the cluster's computer account now. This happens every 30 days anyway",
    fields: {},
    answers,
  }),
  "role join-domain": procedure({
    api: "POST /groups/:group/join-domain",
    subject: subject("role", "running", "group"),
    description:
      "Give a file server a computer account in the cluster's domain, or repair it. This restarts the server",
    fields: { group, ou },
    waits: true,
    answers,
  }),
  "role leave-domain": procedure({
    api: "POST /groups/:group/leave-domain",
    subject: subject("role", "running", "group"),
    description:
      "Disable the computer account of a file server, and remove its name from DNS. This restarts the server",
    inQuery: ["force"],
    fields: { group, force },
    waits: true,
    answers,
  }),
};
