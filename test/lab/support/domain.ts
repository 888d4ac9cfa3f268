import { LAB_DOMAIN } from "../../../src/lab/domain.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../support/sh.ts";

export const BASE = "DC=lab,DC=test";
/** SDDL, with SID for the one who gets the right. */
export const FULL_CONTROL = "(A;;RPWPCRCCDCLCLORCWOWDSDDTSW;;;SID)";
export const CREATE_COMPUTERS = "(OA;;CC;bf967a86-0de6-11d0-a285-00aa003049e2;;SID)(A;CI;RPLCRC;;;SID)";

const DATABASE = "-H /var/lib/samba-dc/private/sam.ldb";
const { password } = LAB_DOMAIN;

/** The domain of a lab, as its administrator and its clients use it. None of this goes through Muster. */
export class LabDomain {
  readonly #controller: LabHost;
  readonly #client: LabHost;

  constructor(lab: Lab) {
    this.#controller = lab.host("dc");
    this.#client = lab.client;
  }

  tool(text: string): Promise<string> {
    return sh(this.#controller, `samba-tool ${text}`);
  }

  /** "" = there is no such account or attribute. */
  attribute(account: string, name: string): Promise<string> {
    const search = `ldbsearch ${DATABASE} '(sAMAccountName=${account})' ${name}`;
    return sh(this.#controller, `${search} | sed -n 's/^${name}::\\? //p'`);
  }

  /** All computer objects with the number of their last change. */
  computers(): Promise<string> {
    const filter = "(&(objectClass=computer)(!(cn=DC)))";
    return sh(this.#controller, `ldbsearch ${DATABASE} '${filter}' userAccountControl pwdLastSet description`);
  }

  async addComputer(name: string, container: string, isEnabled: boolean): Promise<string> {
    const dn = `CN=${name},${container}`;
    const lines = [
      "objectClass: computer",
      `sAMAccountName: ${name}$`,
      `userAccountControl: ${isEnabled ? 4096 : 4098}`,
    ];
    await sh(this.#controller, `printf '%s\\n' 'dn: ${dn}' '${lines.join("' '")}' | ldbadd ${DATABASE}`);
    return dn;
  }

  async grant(account: string, rights: string, dn: string): Promise<void> {
    const sddl = rights.replaceAll("SID", await this.attribute(account, "objectSid"));
    await this.tool(`dsacl set --objectdn='${dn}' --sddl='${sddl}'`);
  }

  async addRecord(name: string, address: string): Promise<void> {
    await this.tool(`dns add 127.0.0.1 lab.test ${name} A ${address} -U Administrator%${password}`);
  }

  async addresses(name: string): Promise<string> {
    return (await sh(this.#client, `dig +short ${name}.lab.test | sort`)).replaceAll("\n", " ");
  }

  /** Forgets the user's tickets, and gets a new one. */
  async logOn(user: string): Promise<void> {
    await sh(this.#client, `echo ${password} | kinit -c /tmp/ticket-${user} ${user}@LAB.TEST`);
  }

  /** Runs smbclient. Kerberos needs {@link logOn} first. @returns "ok", or Samba's status */
  async smb(how: "kerberos" | "ntlm", user: string, share: string, commands = "ls"): Promise<string> {
    const args =
      how === "kerberos"
        ? ["--use-kerberos=required", "-N", `--use-krb5-ccache=/tmp/ticket-${user}`]
        : ["--use-kerberos=off", "-U", `${user}%${password}`];
    const { code, stdout, stderr } = await this.#client.run(
      ["smbclient", ...share.split(" "), ...args, "-c", commands],
      {
        environment: { KRB5CCNAME: `/tmp/ticket-${user}` },
        timeoutMs: 90_000,
      },
    );
    return /NT_STATUS_(\w+)/.exec(stdout + stderr)?.[1] ?? (code === 0 ? "ok" : stdout + stderr);
  }
}
