import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { checkDomainName, checkWorkgroup, DOMAIN_JOIN } from "../../model/domain.ts";
import { muster } from "../../model/text/quote.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { Examining, PrivateValues, ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { runScript, runTool, TOOL_PATH } from "../../platform/run.ts";
import { ENTER_BESIDE } from "../../platform/safe-path.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import { kerberosConfiguration } from "../domain/session.ts";
import { Daemon } from "./daemon.ts";
import { hasLibrary } from "./libraries.ts";
import { inNamespace } from "./namespace.ts";
import type { SambaOptions, SambaSite } from "./smb-conf.ts";
import type { Warnings } from "./warnings.ts";

/** A file server as a member of an Active Directory domain (docs/how-to/active-directory.md). */

/** A user's id is this plus the last part of the SID, and so the same on every node and in every role. */
const FIRST_ID = 100_000;
const LAST_ID = 1_999_999_999;
const CHECK_EVERY_MS = 20_000;
const WBINFO_LIMIT_MS = 20_000;
const LOGON_LIMIT_MS = 10_000;
const STOP_LIMIT_MS = 3_000;
const READABLE = 0o644;
/** Samba's words for an account that is gone, is disabled or has another password. */
const REFUSED = /ACCESS_DENIED|NO_TRUST_SAM_ACCOUNT|LOGON_FAILURE|TRUSTED_RELATIONSHIP|ACCOUNT_DISABLED/;

const ONCE_LIMIT_MS = 3 * WBINFO_LIMIT_MS;
/**
 * A first password is "taken" and then "changed". This runs the command of a step if the note shows that it is due, and
 * notes it. The instances of a Scale-Out File Server share the note, and so need the lock. It is a script because a
 * paused volume would block the monitor.
 */
const ONCE_SCRIPT = `${ENTER_BESIDE}
umask 077; beside "$1"; note=$file digest=$2 step=$3; shift 3
exec 9> "$note.lock"; flock --verbose --wait ${(1.5 * WBINFO_LIMIT_MS) / 1_000} 9
[ ! -e "$note" ] || now=$(cat "$note")
case $step,$now in taken,"$digest "*) exit;; taken,* | "changed,$digest taken") ;; *) exit; esac
timeout --verbose --signal KILL ${WBINFO_LIMIT_MS / 1_000} "$@"
printf %s "$digest $step" | dd of="$note.next" oflag=nofollow conv=fsync status=none
mv -T "$note.next" "$note"; sync .`;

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

/** The winbindd of one start. The account's password is in Samba's private directory, or in CTDB. */
export class Membership {
  /** For the server's smb.conf. */
  readonly options: SambaOptions;
  readonly #context: ResourceContext;
  readonly #site: SambaSite;
  readonly #domain: string;
  readonly #join: string;
  #winbindd: Daemon | null = null;
  #checkAtMs = 0;
  #hasFirstPassword: boolean;

  /** The membership of a file server; null = the server is in no domain. */
  static of(context: ResourceContext, site: SambaSite): Membership | null {
    return context.values["Domain"] ? new Membership(context, site) : null;
  }

  private constructor(context: ResourceContext, site: SambaSite) {
    this.#context = context;
    this.#site = site;
    this.#domain = String(context.values["Domain"]);
    this.#join = String(context.values[DOMAIN_JOIN]);
    this.#hasFirstPassword = this.#join !== "";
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
    if (this.#hasFirstPassword) await this.#takeFirstPassword();
    const args = ["winbindd", "--foreground", "--no-process-group", "--debug-stdout", "--configfile", layout.smbConf];
    this.#winbindd = new Daemon(this.#context, "winbindd", inNamespace(layout, args));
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

  async reachesController(): Promise<boolean> {
    return (await this.#wbinfo("--ping-dc")) === null;
  }

  async stop(): Promise<void> {
    const winbindd = this.#winbindd;
    this.#winbindd = null;
    await winbindd?.stop(STOP_LIMIT_MS);
  }

  /** `net ads testjoin` would report success even with an outdated password. */
  async #problem(): Promise<string | null> {
    const role = this.#context.groupName.replace(/#\d+$/, "");
    const failure = await this.#wbinfo("--check-secret");
    if (failure !== null)
      return REFUSED.test(failure) || (await this.#isLogonRefused())
        ? `the domain ${this.#domain} refuses its account. Run: ${muster`role join-domain ${role}`}`
        : `no controller of the domain ${this.#domain} answers, so its users need a Kerberos ticket to log on`;
    if (!this.#hasFirstPassword || this.#winbindd === null) return null;
    // The first password is also in the cluster's database and its backups.
    const what = "the first password of its domain account cannot be changed";
    await this.#once(what, "changed", ["wbinfo", "--change-secret"]);
    this.#hasFirstPassword = false;
    return null;
  }

  /** The winbindd of Samba 4.22 reports a controller that refuses the account as not found. */
  async #isLogonRefused(): Promise<boolean> {
    if (this.#winbindd === null) return false;
    const { layout } = this.#site;
    // Kerberos alone, because Samba's other commands skip a controller that has just failed.
    const args = ["env", "KRB5CCNAME=MEMORY:", "net", "--configfile", layout.smbConf, "ads", "kerberos", "kinit", "-P"];
    const { code, output, errors } = await runTool(...inNamespace(layout, args), LOGON_LIMIT_MS);
    return code !== 0 && REFUSED.test(output + errors);
  }

  /** To take it twice would restore an outdated password. */
  async #takeFirstPassword(): Promise<void> {
    const { layout } = this.#site;
    const file = `${layout.run}/domain-join`;
    writeWhole(file, Buffer.from(`\ufeff${this.#join}\0`, "utf16le"));
    const args = ["net", "--configfile", layout.smbConf, "offlinejoin", "requestodj", `loadfile=${file}`, "--no-pass"];
    try {
      await this.#once("its domain account cannot be set up", "taken", args);
    } finally {
      rmSync(file, { force: true });
    }
  }

  /** @param what for the error @throws Error if the command fails */
  async #once(what: string, step: "taken" | "changed", command: readonly string[]): Promise<void> {
    const { layout, joinNote } = this.#site;
    const args = [joinNote, this.#digest, step, ...inNamespace(layout, command).flat()];
    await runScript(what, ONCE_SCRIPT, args, ONCE_LIMIT_MS);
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
