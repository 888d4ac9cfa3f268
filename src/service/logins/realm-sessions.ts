import { MusterError } from "../../model/errors.ts";
import type { RealmAccount, RealmIdentity } from "../../model/logins/identities.ts";
import { withinMs } from "../../platform/clock.ts";

/** A session in use is confirmed by its realm this often. */
export const CONFIRM_AFTER_MS = 60_000;
/** An open stream waits longer, because only the answer to a request can bring a new refresh token to the cookie. */
const STREAM_AFTER_MS = 150_000;
/** A request waits this long for a confirmation that it starts. */
const PATIENCE_MS = 1_000;
/** Without a confirmation for this long, it is not accepted. */
export const CONFIRMED_FOR_MS = 300_000;
const RETRY_MS = 10_000;
const SESSIONS_MAX = 5_000;
/** Browsers drop a cookie of more than 4 KiB, and encryption adds a third. */
const IDENTITY_BYTES_MAX = 2_600;
const UNCONFIRMABLE_MS = 3_600_000;

interface Session {
  /** The identity; null = the realm has refused it. */
  identity: RealmIdentity | null;
  check: Promise<void> | null;
  triedWallMs: number;
}

/** The shell around the sessions. */
export interface RealmSessionOptions {
  /** Whether its realm can be asked about this session. An OpenID provider needs a refresh token for that. */
  canConfirm(identity: RealmIdentity): boolean;
  /** @throws MusterError MUSTER_LOGIN_REFUSED if the session must be revoked */
  confirm(identity: RealmIdentity): Promise<RealmAccount>;
  onRevoked(identity: RealmIdentity, error: MusterError): void;
}

/**
 * Keeps the sessions of realms' users in step with their realm. The cookie has the last confirmation, so any node can
 * continue a session, also without a majority. A node asks the realm only while a session is used there.
 */
export class RealmSessions {
  readonly #options: RealmSessionOptions;
  readonly #sessions = new Map<string, Session>();

  constructor(options: RealmSessionOptions) {
    this.#options = options;
  }

  /** The identity as its cookie can hold it. One that cannot be confirmed expires after an hour. */
  fitted(identity: RealmIdentity): RealmIdentity {
    const fits = Buffer.byteLength(JSON.stringify(identity)) <= IDENTITY_BYTES_MAX;
    const kept = fits ? identity : { ...identity, refreshToken: undefined };
    if (this.#options.canConfirm(kept)) return kept;
    return { ...kept, untilWallMs: Math.min(kept.untilWallMs, kept.checkedWallMs + UNCONFIRMABLE_MS) };
  }

  /** The newest that is known of a session; null = it is not valid now. Starts a confirmation if one is due. */
  current(shown: RealmIdentity, dueAfterMs = STREAM_AFTER_MS): RealmIdentity | null {
    const nowMs = Date.now();
    const session = this.#sessionOf(shown);
    const { identity } = session;
    if (identity === null || nowMs >= identity.untilWallMs) return null;
    if (!this.#options.canConfirm(identity)) return identity;
    // A clock that was set back must not extend a confirmation.
    const ageMs = Math.abs(nowMs - identity.checkedWallMs);
    if (ageMs >= dueAfterMs && Math.abs(nowMs - session.triedWallMs) >= RETRY_MS)
      session.check ??= this.#confirm(session, identity).finally(() => (session.check = null));
    return ageMs < CONFIRMED_FOR_MS ? identity : null;
  }

  /** As {@link current}, for a request. It waits for the realm if the last confirmation is too old. */
  async confirmed(shown: RealmIdentity): Promise<RealmIdentity | null> {
    const session = this.#sessionOf(shown);
    const wasChecking = session.check !== null;
    if (this.current(shown, CONFIRM_AFTER_MS) === null) await session.check;
    else if (session.check !== null && !wasChecking) await withinMs(session.check, PATIENCE_MS, undefined);
    return this.current(shown);
  }

  #sessionOf(shown: RealmIdentity): Session {
    const session = this.#sessions.get(shown.id) ?? { identity: shown, check: null, triedWallMs: 0 };
    if (session.identity !== null && shown.checkedWallMs > session.identity.checkedWallMs) session.identity = shown;
    this.#sessions.delete(shown.id);
    this.#sessions.set(shown.id, session);
    if (this.#sessions.size > SESSIONS_MAX) this.#sessions.delete(this.#sessions.keys().next().value!);
    return session;
  }

  async #confirm(session: Session, identity: RealmIdentity): Promise<void> {
    const checkedWallMs = Date.now();
    try {
      session.identity = this.fitted({ ...identity, ...(await this.#options.confirm(identity)), checkedWallMs });
    } catch (thrown) {
      session.triedWallMs = Date.now();
      const error = MusterError.from(thrown);
      if (error.code !== "MUSTER_LOGIN_REFUSED") return;
      session.identity = null;
      this.#options.onRevoked(identity, error);
    }
  }
}
