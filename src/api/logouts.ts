import { isLoginRevoked } from "../core/index.ts";
import { MusterError } from "../model/errors.ts";
import type { BrowserLogin } from "../model/logins/session.ts";
import type { Revocations } from "../platform/browser/sessions.ts";
import type { ServiceFacade } from "../service/facade.ts";

const COMMAND_LIMIT_MS = 5_000;
const RETRY_MS = 1_000;

/** Stores logouts in the log. One that a node cannot store at once is sent again for as long as that node runs. */
export class Logouts implements Revocations {
  readonly #facade: Pick<ServiceFacade, "command" | "nodeName" | "state">;
  readonly #waiting: BrowserLogin[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(facade: Pick<ServiceFacade, "command" | "nodeName" | "state">) {
    this.#facade = facade;
  }

  has(login: BrowserLogin): boolean {
    return isLoginRevoked(this.#facade.state(), login);
  }

  /** @throws MusterError MUSTER_LOGOUT_INCOMPLETE */
  async add(login: BrowserLogin): Promise<void> {
    try {
      await this.#store(login);
    } catch (cause) {
      if (this.#waiting.push(login) === 1) this.#retryLater();
      throw new MusterError("MUSTER_LOGOUT_INCOMPLETE", { node: this.#facade.nodeName }, { cause });
    }
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#waiting.length = 0;
  }

  async #store(login: BrowserLogin): Promise<void> {
    await this.#facade.command({ verb: "login.revoke", login }, COMMAND_LIMIT_MS);
  }

  #retryLater(): void {
    if (this.#waiting.length > 0)
      this.#timer = setTimeout(() => void this.#storeWaiting().catch(() => this.#retryLater()), RETRY_MS).unref();
  }

  async #storeWaiting(): Promise<void> {
    for (; this.#waiting.length > 0; this.#waiting.shift()) await this.#store(this.#waiting[0]!);
  }
}
