import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MusterError } from "../../model/errors.ts";
import { findController } from "./controllers.ts";
import type { Controller } from "./controllers.ts";
import { requirePrograms, runDomainProgram } from "./programs.ts";
import type { Program, ProgramResult } from "./programs.ts";

/** A Kerberos ticket for one controller. Its configuration is in a private directory, and nothing in /etc is used. */
export class Session {
  readonly domain: string;
  readonly controller: Controller;
  /** Deleted when the session is closed. */
  readonly directory: string;
  #user = "";

  private constructor(domain: string, controller: Controller, directory: string) {
    this.domain = domain;
    this.controller = controller;
    this.directory = directory;
  }

  /** @throws MusterError MUSTER_PROGRAM_MISSING, MUSTER_DOMAIN_UNREACHABLE, and what `body` throws */
  static async with<Result>(domain: string, body: (session: Session) => Promise<Result>): Promise<Result> {
    requirePrograms();
    const controller = await findController(domain);
    const directory = await mkdtemp(join(tmpdir(), "muster-domain-"));
    try {
      const session = new Session(domain, controller, directory);
      await writeFile(join(directory, "krb5.conf"), kerberosConfiguration(domain, controller.name));
      await writeFile(join(directory, "smb.conf"), sambaConfiguration(domain, directory));
      return await body(session);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }

  /** The user who is logged on. */
  get user(): string {
    return this.#user;
  }

  get ticketCache(): string {
    return `FILE:${join(this.directory, "ticket")}`;
  }

  /** The options that make a program of Samba use the ticket. */
  get sambaArgs(): readonly string[] {
    return [`--configfile=${join(this.directory, "smb.conf")}`, "--use-kerberos=required"];
  }

  /** @throws MusterError MUSTER_DOMAIN_LOGON, MUSTER_DOMAIN_UNREACHABLE */
  async logOn(user: string, password: string): Promise<void> {
    const { domain } = this;
    const principal = `${user}@${domain.toUpperCase()}`;
    const result = await this.run("kinit", ["-l", "15m", "--", principal], `${password}\n`);
    const problem = result.problem.replace(/^kinit: | while getting initial credentials.*$/g, "");
    if (result.isLate || problem.includes("Cannot contact any KDC"))
      throw new MusterError("MUSTER_DOMAIN_UNREACHABLE", { domain, problem });
    if (!result.isOk) throw new MusterError("MUSTER_DOMAIN_LOGON", { domain, user, principal, problem });
    this.#user = user;
  }

  run(program: Program, args: readonly string[], input = ""): Promise<ProgramResult> {
    const environment = {
      KRB5_CONFIG: join(this.directory, "krb5.conf"),
      KRB5CCNAME: this.ticketCache,
    };
    return runDomainProgram(program, args, environment, input);
  }

  /** @param action continues "The controller did not" */
  refusal(action: string, problem: string): MusterError {
    return new MusterError("MUSTER_DOMAIN_REFUSED", { controller: this.controller.name, action, problem });
  }
}

/** @param controller null = those that DNS lists */
export function kerberosConfiguration(domain: string, controller: string | null): string {
  const realm = domain.toUpperCase();
  return [
    "[libdefaults]",
    `default_realm = ${realm}`,
    "dns_canonicalize_hostname = false",
    "dns_lookup_realm = false",
    "rdns = false",
    "udp_preference_limit = 1",
    ...(controller === null ? [] : ["[realms]", `${realm} = {`, `kdc = ${controller}`, "}"]),
    "",
  ].join("\n");
}

function sambaConfiguration(domain: string, directory: string): string {
  return [
    "[global]",
    "security = ads",
    `realm = ${domain.toUpperCase()}`,
    // A controller accepts a password only over an encrypted connection.
    "client ldap sasl wrapping = seal",
    "create krb5 conf = no",
    ...["private dir", "state directory", "cache directory", "lock directory"].map((name) => `${name} = ${directory}`),
    "",
  ].join("\n");
}
