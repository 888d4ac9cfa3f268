import { createHash, randomBytes } from "node:crypto";
import { isRevoked, withRevoked } from "../../model/logins/session.ts";
import type { BrowserLogin, RevokedLogins } from "../../model/logins/session.ts";
import { SEALED_PREFIX } from "../../model/secrets.ts";
import type { Sessions, Shown } from "../http/http-server.ts";
import { Secrets } from "../security/secrets.ts";

/** A working day. */
export const SESSION_MS = 12 * 3_600_000;
/** Enough to find the browser in. */
export const CODE_MS = 3_600_000;
/** A visible page renews its session. */
const PASS_MS = 90_000;
const CODE_BYTES = 24;
const CODES_PER_CALLER_MAX = 20;

interface Kept extends Shown {
  readonly untilWallMs: number;
}

/** Where logouts are kept, for every server that accepts the cookie. */
export interface Revocations {
  has(login: BrowserLogin): boolean;
  /** Resolves when it is stored. */
  add(login: BrowserLogin): Promise<void>;
}

const ONCE = "muster-once-";
const PASS = "muster-pass-";

/**
 * A session holds a user's credentials, encrypted so that every node can read them. It survives a move of the cluster
 * address, and expires with its token or user. A code is valid once, at the node that issued it. A pass lets a page
 * survive the loss of its node: it is briefly valid at every other node, once at each.
 */
export class ConsoleSessions implements Sessions {
  readonly #token: () => string;
  #derived: { readonly token: string; readonly secrets: Secrets; readonly cookieName: string } | null = null;
  readonly #codes = new Map<string, Kept>();
  /** Passes that were used here, with their expiry times. */
  readonly #used = new Map<string, number>();

  readonly #revocations: Revocations | undefined;
  /** Logouts at this server, by user. They count here at once, also without a majority. */
  readonly #revokedHere = new Map<string, RevokedLogins>();

  /**
   * @param token the cluster's own, which all nodes have. When it changes, all sessions and codes expire
   * @param revocations without them, sessions are valid only in this process, which alone would know of a logout
   */
  constructor(token: () => string, revocations?: Revocations) {
    this.#revocations = revocations;
    this.#token = token;
  }

  get cookieName(): string {
    return this.#keys().cookieName;
  }

  /** Follows a change of the token. */
  #keys(): { readonly secrets: Secrets; readonly cookieName: string } {
    const token = this.#token();
    if (this.#derived?.token === token) return this.#derived;
    this.#codes.clear();
    const key = this.#revocations === undefined ? randomBytes(32) : Buffer.from(token);
    // Cookies know no ports: two clusters on one machine must not log each other out.
    const cookieName = `muster-${createHash("sha256").update(`name ${token}`).digest("hex").slice(0, 8)}`;
    this.#derived = { token, secrets: new Secrets(key, "console sessions"), cookieName };
    return this.#derived;
  }

  /** @returns a cookie, without its attributes */
  begin(shown: Shown, who: string): string {
    const browser = shown.browser ?? { id: randomBytes(12).toString("base64url"), who, sinceWallMs: Date.now() };
    const kept: Kept = { ...shown, browser, untilWallMs: Date.now() + SESSION_MS };
    return `${this.cookieName}=${this.#seal(kept)}`;
  }

  read(cookies: string): Shown | null {
    const own = cookies.split(/; */).find((one) => one.startsWith(`${this.cookieName}=`));
    const kept = own === undefined ? null : this.#open(own.slice(this.cookieName.length + 1));
    // A pass that was stolen from an address must not last as long as a cookie.
    return kept?.use === undefined && kept?.browser !== undefined ? this.#valid(kept) : null;
  }

  /** Logs a browser out. @throws MusterError when the other nodes could not be informed */
  async revoke(login: BrowserLogin): Promise<void> {
    this.#revokedHere.set(login.who, withRevoked(this.#revokedHere.get(login.who), login));
    await this.#revocations?.add(login);
  }

  isRevoked({ browser }: Shown): boolean {
    return (
      browser !== undefined &&
      (isRevoked(this.#revokedHere.get(browser.who), browser) || this.#revocations?.has(browser) === true)
    );
  }

  #seal(kept: Kept & { readonly use?: string }): string {
    return this.#keys().secrets.seal(JSON.stringify(kept)).slice(SEALED_PREFIX.length);
  }

  #open(text: string): (Kept & { readonly use?: string }) | null {
    const opened = this.#keys().secrets.open(SEALED_PREFIX + text);
    return opened === null ? null : (JSON.parse(opened) as Kept);
  }

  /** @returns a code that logs in at any node within the next moment */
  pass(shown: Shown): string {
    const use = randomBytes(CODE_BYTES).toString("base64url");
    return PASS + this.#seal({ ...shown, untilWallMs: Date.now() + PASS_MS, use });
  }

  /** @returns a single-use code that logs in with these credentials */
  lend(shown: Shown): { readonly code: string; readonly untilWallMs: number } {
    const code = `${ONCE}${randomBytes(CODE_BYTES).toString("base64url")}`;
    const untilWallMs = Date.now() + CODE_MS;
    this.#keys();
    this.#codes.set(code, { ...shown, untilWallMs });
    const callerOf = ({ token, certificate, login, browser }: Shown): string =>
      JSON.stringify([token, certificate, login, browser?.who]);
    const own = [...this.#codes].filter(([, kept]) => callerOf(kept) === callerOf(shown));
    if (own.length > CODES_PER_CALLER_MAX) this.#codes.delete(own[0]![0]);
    for (const [one, kept] of this.#codes) if (kept.untilWallMs < Date.now()) this.#codes.delete(one);
    return { code, untilWallMs };
  }

  redeem(code: string): Shown | null {
    if (code.startsWith(PASS)) return this.#redeemPass(code.slice(PASS.length));
    this.#keys();
    const kept = this.#codes.get(code) ?? null;
    this.#codes.delete(code);
    return this.#valid(kept);
  }

  #redeemPass(text: string): Shown | null {
    const kept = this.#open(text);
    if (kept?.use === undefined || this.#used.has(kept.use)) return null;
    for (const [use, untilWallMs] of this.#used) if (untilWallMs < Date.now()) this.#used.delete(use);
    this.#used.set(kept.use, kept.untilWallMs);
    return this.#valid(kept);
  }

  #valid(kept: Kept | null): Shown | null {
    if (kept === null || Date.now() >= kept.untilWallMs || this.isRevoked(kept)) return null;
    const { token, certificate, login, browser, identity } = kept;
    return { token, certificate, login, ...(browser && { browser }), ...(identity && { identity }) };
  }
}
