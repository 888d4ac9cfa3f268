import { MATCHED_SETTINGS } from "../../model/replicas/postgresql-settings.ts";
import { admissionDigest, configuredBy, matchedOf } from "./configuration.ts";
import { whySettingsFail } from "./inspection.ts";
import { QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import type { Session } from "./session.ts";

/** These views read the files as they are now, whether or not the server has loaded them. */
const FILE_ERRORS = `select error from pg_hba_file_rules where error is not null
  union all select error from pg_ident_file_mappings where error is not null limit 1`;

const READ = `select current_setting('muster.configuration') as applied,
  current_setting('muster.admission') as admission,
  array(select name from pg_settings where pending_restart) as pending`;

interface Loaded {
  readonly applied: string;
  readonly admission: string;
  readonly pending: readonly string[];
}

/**
 * Gives a running server the role's settings and access rules. One that it refuses never stays in its files: a server
 * with such a file ignores every reload, including that of the setting for commits.
 */
export class SettingsKeeper {
  readonly #parts: Parts;
  #refusal: { readonly digest: string; readonly text: string } | null = null;
  applied = "";
  restartFor: readonly string[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Why the server refuses the present values; "" = it does not. */
  get refused(): string {
    const refusal = this.#refusal;
    return refusal !== null && refusal.digest === configuredBy(this.#parts.context.values).digest ? refusal.text : "";
  }

  /** @param session new, so that it has what the server has loaded. @returns whether a reload is under way */
  async keep(session: Session, isPrimary: boolean): Promise<boolean> {
    const { context, directory, server, assignment } = this.#parts;
    const wanted = configuredBy(context.values);
    if (wanted.digest !== server.configured.digest && wanted.digest !== this.#refusal?.digest) {
      const before = server.configured;
      let text = await whySettingsFail(directory.programs, wanted.settings);
      if (text === null) {
        server.write({}, wanted);
        const errors = await session.query<{ error: string }>(FILE_ERRORS, QUERY_LIMIT_MS).catch((error: unknown) => {
          server.write({}, before);
          throw error;
        });
        text = errors[0]?.error ?? null;
      }
      this.#refusal = text === null ? null : { digest: wanted.digest, text };
      if (text !== null) server.write({}, before);
      server.reload();
      return true;
    }
    const { applied, admission, pending } = await session.row<Loaded>(READ, QUERY_LIMIT_MS);
    if (admission !== admissionDigest(server.admission)) {
      server.reload();
      return true;
    }
    const running = server.local.matched;
    const configured = matchedOf(server.configured);
    const isHigher = MATCHED_SETTINGS.some((name) => running[name] > configured[name]);
    // A standby can have a lower value only after the primary.
    const next =
      isHigher && !isPrimary ? matchedOf(server.configured, (await directory.control()).matched) : configured;
    const addresses = server.unserved(assignment.addresses).length > 0 ? ["listen_addresses"] : [];
    this.restartFor = [
      ...pending,
      ...addresses,
      ...MATCHED_SETTINGS.filter((name) => running[name] !== next[name]),
    ].sort();
    this.applied = applied;
    return applied !== server.configured.digest;
  }
}
