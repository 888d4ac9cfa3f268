import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { kerberosConfiguration } from "../domain/session.ts";
import { checkDomainName, checkWorkgroup, DOMAIN_JOIN } from "../model/domain.ts";
import { quoteWord } from "../model/quote.ts";
import { reasonOf } from "../monitor/resource-type.ts";
import type { Examining, PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { monotonicMs } from "../platform/clock.ts";
import { writeWhole } from "../platform/whole-file.ts";
import { runTool, TOOL_PATH } from "../storage/tools.ts";
import { Daemon } from "./daemon.ts";
import { hasLibrary } from "./libraries.ts";
import { inNamespace } from "./namespace.ts";
import { runSambaTool } from "./sessions.ts";
import type { SambaOptions, SambaSite } from "./smb-conf.ts";
import type { Warnings } from "./warnings.ts";

/** A file server as a member of an Active Directory domain (docs/active-directory.md). */

/** A user's id is this plus the last part of the SID, and so the same on every node and in every role. */
const FIRST_ID = 100_000;
const LAST_ID = 1_999_999_999;
const CHECK_EVERY_MS = 20_000;
const WBINFO_LIMIT_MS = 20_000;
const STOP_LIMIT_MS = 3_000;
const READABLE = 0o644;
/** Samba's words for an account that is gone, is disabled or has another password. */
const REFUSED = /ACCESS_DENIED|NO_TRUST_SAM_ACCOUNT|LOGON_FAILURE|TRUSTED_RELATIONSHIP|ACCOUNT_DISABLED/;

/** @throws MusterError naming the property */
export function checkMembership({ Domain, DomainWorkgroup }: PrivateValues): void {
  if (!Domain) return;
  checkDomainName("Domain", String(Domain));
  checkWorkgroup("DomainWorkgroup", String(DomainWorkgroup));
}

/** Why this node cannot run the server as a member, as a clause. Without the NSS module every logon would fail. */
export async function whyNoMembership({ Domain }: PrivateValues, { probe }: Examining): Promise<string | null> {
  if (!Domain) return null;
  const hasWinbind = (await probe.whyNoProgram("winbindd", "/", TOOL_PATH)) === null;
  return hasWinbind && hasLibrary("libnss_winbind.so.2")
    ? null
    : "a domain member needs winbind. On Debian: apt install winbind libnss-winbind";
}

/** The winbindd of one start. The account's password is only in Samba's private directory, and moves with it. */
export class Membership {
  /** For the server's smb.conf. */
  readonly options: SambaOptions;
  readonly #context: ResourceContext;
  readonly #site: SambaSite;
  readonly #domain: string;
  readonly #join: string;
  #winbindd: Daemon | null = null;
  #checkAtMs = 0;

  /** null = the server is in no domain. */
  static of(context: ResourceContext, site: SambaSite): Membership | null {
    return context.values["Domain"] ? new Membership(context, site) : null;
  }

  private constructor(context: ResourceContext, site: SambaSite) {
    this.#context = context;
    this.#site = site;
    this.#domain = String(context.values["Domain"]);
    this.#join = String(context.values[DOMAIN_JOIN]);
    const workgroup = String(context.values["DomainWorkgroup"]);
    this.options = {
      "server role": "member server",
      security: "ads",
      realm: this.#domain.toUpperCase(),
      workgroup,
      // Without it, even clients with a ticket wait for an unreachable controller.
      "winbind offline logon": "yes",
      "idmap config * : range": "3000-7999",
      [`idmap config ${workgroup} : backend`]: "rid",
      [`idmap config ${workgroup} : range`]: `${FIRST_ID}-${LAST_ID}`,
    };
  }

  /** Needs the smb.conf, but no controller. */
  async start(): Promise<void> {
    const { layout } = this.#site;
    writeWhole(`${layout.etc}/krb5.conf`, kerberosConfiguration(this.#domain, null), READABLE);
    if (this.#join !== "" && this.#step === null) await this.#takeFirstPassword();
    const words = ["winbindd", "--foreground", "--no-process-group", "--debug-stdout", "--configfile", layout.smbConf];
    this.#winbindd = new Daemon(this.#context, "winbindd", inNamespace(layout, words));
    await this.#winbindd.untilReady(async () =>
      (await this.#wbinfo("--ping")) === null ? null : "winbindd is starting",
    );
  }

  /** Begins a check of the account, if one is due. A problem is a warning: another node would have it too. */
  check(warnings: Warnings): void {
    if (monotonicMs() < this.#checkAtMs) return;
    this.#checkAtMs = Infinity;
    void this.#problem()
      .catch(reasonOf)
      .then((problem) => {
        if (this.#winbindd === null || this.#context.signal.aborted) return;
        warnings.set("domain", problem);
        this.#checkAtMs = monotonicMs() + CHECK_EVERY_MS;
      });
  }

  async stop(): Promise<void> {
    const winbindd = this.#winbindd;
    this.#winbindd = null;
    await winbindd?.stop(STOP_LIMIT_MS);
  }

  /** `net ads testjoin` would report success even with an outdated password. */
  async #problem(): Promise<string | null> {
    const failure = await this.#wbinfo("--check-secret");
    const role = quoteWord(this.#context.groupName);
    if (failure !== null)
      return REFUSED.test(failure)
        ? `the domain ${this.#domain} refuses its account. Run: muster role join-domain ${role}`
        : `no controller of the domain ${this.#domain} answers, so its users need a Kerberos ticket to log on`;
    if (this.#step !== "taken" || this.#winbindd === null) return null;
    // The first password is also in the cluster's database and its backups.
    const unchanged = await this.#wbinfo("--change-secret");
    if (unchanged !== null) return `the first password of its domain account cannot be changed (${unchanged})`;
    if (this.#winbindd !== null && !this.#context.signal.aborted) this.#note("changed");
    return null;
  }

  async #takeFirstPassword(): Promise<void> {
    const { layout } = this.#site;
    const file = `${layout.run}/domain-join`;
    writeWhole(file, Buffer.from(`\ufeff${this.#join}\0`, "utf16le"));
    try {
      await runSambaTool(layout, "net", ["offlinejoin", "requestodj", `loadfile=${file}`, "--no-pass"]);
    } finally {
      rmSync(file);
    }
    this.#note("taken");
  }

  /** What has been done with this first password; null = nothing. To take it twice would restore an outdated one. */
  get #step(): string | null {
    const [digest, step = null] = existsSync(this.#noteFile) ? readFileSync(this.#noteFile, "utf8").split(" ") : [];
    return digest === this.#digest ? step : null;
  }

  #note(step: "taken" | "changed"): void {
    writeWhole(this.#noteFile, `${this.#digest} ${step}`);
  }

  get #noteFile(): string {
    return `${this.#site.stateDirectory}/private/domain-join`;
  }

  get #digest(): string {
    return createHash("sha256").update(this.#join).digest("hex");
  }

  /** @returns why it failed; null = it succeeded */
  async #wbinfo(option: string): Promise<string | null> {
    const { code, errors } = await runTool(...inNamespace(this.#site.layout, ["wbinfo", option]), WBINFO_LIMIT_MS);
    return code === 0 ? null : errors;
  }
}
