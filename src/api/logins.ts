import { randomBytes } from "node:crypto";
import type { FastifyReply, FastifyRequest } from "fastify";
import { findRealm, secondFactorOf, userNamed, userOfIdentity } from "../core/index.ts";
import { LoginAttempts } from "../drivers/logins/attempts.ts";
import type { Flow } from "../drivers/logins/openid.ts";
import { refusal } from "../drivers/logins/realm.ts";
import type { OpenRealm } from "../drivers/logins/realm.ts";
import { hashOfRecoveryCode, newRecoveryCodes, normalCode, offerSecret, stepOfCode } from "../drivers/logins/totp.ts";
import { invalid, MusterError } from "../model/errors.ts";
import { qualifiedName } from "../model/logins/identities.ts";
import type { Identity, RealmAccount } from "../model/logins/identities.ts";
import { OPENID_RETURN_PATH } from "../model/logins/realms.ts";
import type { RealmRecord } from "../model/logins/realms.ts";
import type { NewSecondFactor, SecondFactorOffer } from "../model/logins/second-factors.ts";
import { muster } from "../model/text/quote.ts";
import { setCookie } from "../platform/browser/session-routes.ts";
import { SESSION_MS } from "../platform/browser/sessions.ts";
import type { ConsoleSessions } from "../platform/browser/sessions.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import { addressOf } from "../platform/http/http-server.ts";
import { isPassword } from "../platform/security/passwords.ts";
import { Secrets } from "../platform/security/secrets.ts";
import type { ServiceFacade } from "../service/facade.ts";
import type { RealmSessions } from "../service/logins/realm-sessions.ts";
import { ldap, openid, problemOf, withRealm } from "../service/logins/realms.ts";
import { passwordIdentityOf } from "./callers.ts";
import { CodeChecks, COMMAND_LIMIT_MS } from "./code-checks.ts";
import { freeReusedName } from "./reused-names.ts";

export interface LoginOptions {
  readonly sessions: ConsoleSessions;
  readonly realms: RealmSessions;
  /** The cluster's own. */
  readonly token: () => string;
}

/** Every refusal takes this long, so that its time does not show whether the name exists. */
const REFUSAL_MS = 1_000;
/** The time that a user has at the provider. */
const FLOW_MS = 600_000;
const WAITING_PER_REALM_MAX = 64;
/** The sender of failed logins in the audit log. No user can have this name. */
const ANONYMOUS = "(anonymous)";

interface KeptFlow extends Flow {
  readonly realm: string;
  readonly revision: string;
  readonly untilWallMs: number;
}

interface Credentials {
  /** Absent = a local user. */
  readonly realm?: string | undefined;
  readonly name: string;
  readonly password: string;
  /** From an authenticator app, or a recovery code. */
  readonly code?: string | undefined;
}

/** Logins with a password or by OpenID Connect. Each realm has its own limits, and local users depend on none. */
export class Logins {
  readonly #facade: ServiceFacade;
  readonly #options: LoginOptions;
  readonly #attempts = new LoginAttempts();
  readonly #codes: CodeChecks;
  /** Logins that wait for their realm, by its name. */
  readonly #waiting = new Map<string, number>();

  constructor(facade: ServiceFacade, options: LoginOptions) {
    this.#facade = facade;
    this.#options = options;
    this.#codes = new CodeChecks(facade);
  }

  /** Sets the cookie of a session. @throws MusterError, with MUSTER_CODE_REQUIRED only if the password is right */
  async withPassword(reply: FastifyReply, given: Credentials): Promise<object> {
    return this.#begin(reply, await this.#verify(reply, given));
  }

  /** @throws MusterError if the session cannot have a second factor */
  offerSecondFactor(request: FastifyRequest, cluster: string): SecondFactorOffer {
    this.#ownIdentity(request);
    return offerSecret(cluster, request.caller!.name);
  }

  /**
   * Sets up or replaces the caller's second factor. That takes all that a login takes, so a stolen session cannot do
   * it. The user's other sessions are revoked, and this browser gets a new one.
   *
   * @returns the recovery codes, which are stored only as hashes
   * @throws MusterError
   */
  async setSecondFactor(reply: FastifyReply, given: NewSecondFactor): Promise<readonly string[]> {
    const { request } = reply;
    const own = this.#ownIdentity(request);
    const user = request.caller!.name;
    // Before the present code is used up.
    const lastStep = stepOfCode(given.secret, normalCode(given.newCode), Date.now());
    if (lastStep === null)
      throw invalid("newCode", "it is not the code of the new key. Check the entry in the app, and the device's clock");
    const login = own.kind === "local" ? { name: user } : { realm: own.realm, name: own.name };
    const identity = await this.#verify(reply, { ...login, password: given.password, code: given.code });
    if (userOfIdentity(this.#facade.state(), identity)?.name !== user) throw refusal("the user has changed");
    const codes = newRecoveryCodes();
    const secret = this.#facade.secrets.seal(given.secret);
    const entryId = identity.kind === "realm" ? identity.entryId : undefined;
    const stored = { secret, recoveryHashes: codes.map(hashOfRecoveryCode), entryId, lastStep };
    await this.#facade.command(
      { verb: "second-factor.set", user, ...stored, replaces: identity.secondFactor },
      COMMAND_LIMIT_MS,
    );
    const secondFactor = secondFactorOf(this.#facade.state(), identity)?.revision;
    this.#begin(reply, { ...identity, secondFactor }, "set up a second factor");
    return codes;
  }

  /** @returns where the browser goes. Its cookie lets any node finish the login @throws MusterError */
  async beginOpenid(reply: FastifyReply, name: string): Promise<{ readonly url: string }> {
    const realm = this.#realm(name, true);
    const { request } = reply;
    // The provider accepts only the addresses that are registered there.
    const origin = URL.parse(request.headers.origin ?? "")?.origin ?? "null";
    if (origin === "null") throw invalid("origin", "the header Origin is required");
    const { url, flow } = await withRealm(this.#facade, name, async (open) =>
      (await openid()).begin(open, origin + OPENID_RETURN_PATH),
    ).catch((error: unknown) => {
      throw this.#refuse(reply, realm, MusterError.from(error), false);
    });
    const kept: KeptFlow = { ...flow, realm: realm.name, revision: realm.revision, untilWallMs: Date.now() + FLOW_MS };
    setCookie(request, reply, this.#flowCookie + this.#flowSecrets.seal(JSON.stringify(kept)), FLOW_MS / 1_000);
    return { url };
  }

  /** Sets the cookie of a session. @param query that the provider has sent back @throws MusterError */
  async finishOpenid(reply: FastifyReply, query: string): Promise<object> {
    const { request } = reply;
    const cookie = request.headers.cookie?.split(/; */).find((one) => one.startsWith(this.#flowCookie)) ?? "";
    const flow = JSON.parse(this.#flowSecrets.open(cookie.slice(this.#flowCookie.length)) ?? "null") as KeptFlow | null;
    setCookie(request, reply, this.#flowCookie, 0);
    const realm = flow && this.#realm(flow.realm, true);
    if (flow === null || realm?.revision !== flow.revision || Date.now() >= flow.untilWallMs)
      throw refusal("it has expired, or was begun in another browser");
    const identity = await this.#attempt(reply, realm, null, () =>
      this.#ask(realm, async (open) => (await openid()).finish(open, flow, query)),
    );
    return this.#begin(reply, identity);
  }

  get #flowCookie(): string {
    return `${this.#options.sessions.cookieName}-openid=`;
  }

  get #flowSecrets(): Secrets {
    return new Secrets(Buffer.from(this.#options.token()), "openid flows");
  }

  #realm(name: string, isOpenid: boolean): RealmRecord {
    const realm = findRealm(this.#facade.state(), name);
    if ((realm.type === "Openid") !== isOpenid) throw invalid("realm", "it has another kind of login");
    return realm;
  }

  #ownIdentity(request: FastifyRequest): Identity {
    const state = this.#facade.state();
    const identity = passwordIdentityOf(state, request);
    if (identity === null) throw invalid("session", "only a login with a password can have a second factor");
    return identity;
  }

  /** Checks the password, and then the code if the user has a second factor. */
  #verify(reply: FastifyReply, { password, code, ...given }: Credentials): Promise<Identity> {
    const name = given.name.trim();
    const realm = given.realm === undefined ? null : this.#realm(given.realm, false);
    return this.#attempt(reply, realm, name, async () => {
      const identity = await (realm === null
        ? this.#local(name, password)
        : this.#ask(realm, async (open) => (await ldap()).logIn(open, name, password)));
      // If that fails, the login needs the code, as it does for an account that was created again.
      if (identity.kind === "realm") await freeReusedName(this.#facade, identity).catch(() => undefined);
      const factor = secondFactorOf(this.#facade.state(), identity);
      const proved = { ...identity, secondFactor: factor?.revision };
      // A user without rights must not learn that the password was right. Without the proof, no session is accepted.
      if (factor === undefined || userOfIdentity(this.#facade.state(), proved) === null) return identity;
      if (code === undefined) throw new MusterError("MUSTER_CODE_REQUIRED");
      const user = identity.kind === "realm" ? qualifiedName(identity) : undefined;
      await this.#codes.check(factor, code, monotonicMs(), user).catch((thrown: unknown) => {
        const { code: kind, details } = MusterError.from(thrown);
        throw new MusterError(kind, { ...details, who: identity.kind === "realm" ? identity.name : name });
      });
      return proved;
    });
  }

  /** Sets the cookie of a new session, and records it. @param what the user has done, if it is more than a login */
  #begin(reply: FastifyReply, identity: Identity, what?: string): object {
    const { request } = reply;
    const who = userOfIdentity(this.#facade.state(), identity)?.name;
    if (who === undefined) throw refusal("the user has changed");
    const cookie = this.#options.sessions.begin({ token: "", certificate: null, login: null, identity }, who);
    setCookie(request, reply, cookie, SESSION_MS / 1_000);
    const how = identity.kind === "local" ? "with a password" : `as ${JSON.stringify(identity.subject)}`;
    what ??= `log in ${how}${identity.secondFactor === undefined ? "" : ", and with a second factor"}`;
    request.server.audit.onLogin({ who, from: addressOf(request) ?? this.#facade.nodeName, what, refusal: null });
    return {};
  }

  async #local(name: string, password: string): Promise<Identity> {
    const user = userNamed(this.#facade.state(), name);
    const { hash = "", revision = "" } = user?.password ?? {};
    if (await isPassword(password, this.#facade.secrets.read(hash))) return { kind: "local", user: user!.id, revision };
    if (user === undefined) throw refusal("there is no such user");
    throw refusal(hash === "" ? "the user has no password" : "the password is wrong", user.name);
  }

  async #ask(
    { name: realm, revision }: RealmRecord,
    ask: (open: OpenRealm) => Promise<RealmAccount>,
  ): Promise<Identity> {
    const count = (more: number): unknown => this.#waiting.set(realm, (this.#waiting.get(realm) ?? 0) + more);
    if ((this.#waiting.get(realm) ?? 0) >= WAITING_PER_REALM_MAX)
      throw new MusterError("MUSTER_BUSY", { what: "The queue of logins", limit: WAITING_PER_REALM_MAX });
    const checkedWallMs = Date.now();
    count(1);
    const account = await withRealm(this.#facade, realm, ask).finally(() => count(-1));
    const login = { id: randomBytes(12).toString("base64url"), checkedWallMs, untilWallMs: checkedWallMs + SESSION_MS };
    return this.#options.realms.fitted({ kind: "realm", realm, revision, ...account, ...login });
  }

  /** Limits an attempt, and records its refusal. @param name as it was typed; null = none was */
  async #attempt(reply: FastifyReply, realm: RealmRecord | null, name: string | null, check: () => Promise<Identity>) {
    const { request } = reply;
    const from = addressOf(request) ?? this.#facade.nodeName;
    const beganMs = monotonicMs();
    const attempt = this.#attempts.begin(realm?.name ?? "", name, from, beganMs);
    try {
      const identity = await check();
      if (userOfIdentity(this.#facade.state(), identity) === null)
        throw refusal("no group has rights", identity.kind === "realm" ? identity.name : undefined);
      attempt.succeed();
      return identity;
    } catch (thrown) {
      const error = MusterError.from(thrown);
      // This is the first half of every login with a second factor.
      if (error.code === "MUSTER_CODE_REQUIRED") {
        attempt.withdraw();
        throw error;
      }
      const shown = this.#refuse(reply, realm, error, attempt.isLast);
      await sleepMs(Math.max(0, beganMs + REFUSAL_MS - monotonicMs()));
      if (error.code !== "MUSTER_LOGIN_REFUSED") attempt.withdraw();
      throw shown;
    }
  }

  /** Records the reason. A name that does not exist is left out: it may be a password. @returns the client's error */
  #refuse({ request }: FastifyReply, realm: RealmRecord | null, error: MusterError, isLast: boolean): MusterError {
    const isRefused = error.code === "MUSTER_LOGIN_REFUSED";
    const { who: name } = error.details;
    const who = name === undefined || realm === null ? name : qualifiedName({ name: String(name), realm: realm.name });
    request.server.audit.onLogin({
      who: ANONYMOUS,
      from: addressOf(request) ?? this.#facade.nodeName,
      what: `log in${who !== undefined ? ` as ${who}` : realm === null ? "" : ` to realm ${realm.name}`}`,
      refusal: `${problemOf(error)}.${isRefused && isLast ? " Further attempts are refused for a while." : ""}`,
    });
    if (isRefused && realm?.type === "Openid")
      return refusal("the provider has not confirmed a user with access to this cluster");
    if (isRefused) return refusal("the name or the password is wrong, or the user has no access");
    // An error that names the user is about the code, which is only checked after the password.
    if (realm === null || error.code === "MUSTER_BUSY" || name !== undefined) return error;
    const next = `Local users can still log in. To find the reason: ${muster`realm test ${realm.name}`}`;
    return new MusterError("MUSTER_REALM_FAILED", { name: realm.name, problem: "its server cannot be used", next });
  }
}
