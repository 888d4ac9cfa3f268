import { signal } from "@preact/signals";
import type { SessionView } from "../../model/session.ts";
import { call, Refusal } from "./api.ts";

/**
 * The current user. The cluster authorizes every request; the console uses this only to choose which actions to offer.
 */

/** undefined = not known yet, null = not logged in. */
export const session = signal<SessionView | null | undefined>(undefined);

/** They have the same cookie. */
const otherTabs = new BroadcastChannel("muster session");
otherTabs.addEventListener("message", () => location.reload());

/** The URL fragment of a login link. */
const CODE = /^#(muster-(?:once|pass)-[\w-]+)$/;

/** @throws Refusal when no node answers */
export async function findSession(): Promise<void> {
  const code = CODE.exec(location.hash)?.[1];
  if (code !== undefined) {
    // The code is single-use. Keep it out of the history and of copied URLs.
    history.replaceState(null, "", location.pathname + location.search);
    if (
      await logIn(code).then(
        () => true,
        () => false,
      )
    )
      return;
  }
  try {
    session.value = await call<SessionView>("GET", "/session");
  } catch (error) {
    if (!(error instanceof Refusal) || error.status === 0) throw error;
    session.value = null;
  }
}

/** @param token of a user, or a code that counts once. @throws Refusal */
export async function logIn(token: string): Promise<void> {
  session.value = await call<SessionView>("POST", "/session", { token });
}

export async function logOut(): Promise<void> {
  await call("DELETE", "/session");
  otherTabs.postMessage("logged out");
  // Nothing of what was seen stays behind.
  location.reload();
}
