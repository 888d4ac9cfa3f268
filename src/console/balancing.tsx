import { render } from "preact";
import { followLinks } from "./app/router.ts";
import "./app/style.css";
import { theme } from "./app/theme.ts";
import { findSession, logOut, session } from "./data/session.ts";
import { page } from "./pages/balancing/index.tsx";
import { View } from "./pages/balancing/view.tsx";
import { CommandLine } from "./parts/CommandLine.tsx";

/** The console of a host that balances load and is no node: the page that says something there. */

const RETRY_MS = 1_000;

function Console() {
  const who = session.value;
  if (who === undefined) return null;
  if (who === null)
    return (
      <main class="login">
        <h1>Muster</h1>
        <p>Run this on the host to get a login link:</p>
        <CommandLine line="muster nlb console" />
      </main>
    );
  return (
    <>
      <header class="top">
        <a href="/" class="brand">
          {who.node}
        </a>
        <span class="menu" />
        <button type="button" class="quiet" onClick={() => void logOut()}>
          Log out
        </button>
      </header>
      <main id="page">
        <h1>{page.title}</h1>
        <p class="question">{page.question}</p>
        <View />
      </main>
    </>
  );
}

async function start(): Promise<void> {
  try {
    await findSession();
  } catch {
    setTimeout(() => void start(), RETRY_MS);
  }
}

document.documentElement.dataset["theme"] = theme.value;
followLinks();
render(<Console />, document.body);
void start();
