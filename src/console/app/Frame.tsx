import { useEffect } from "preact/hooks";
import type { SessionView } from "../../model/session.ts";
import { connection, overview } from "../data/live.ts";
import { notice } from "../data/notices.ts";
import { logOut, session } from "../data/session.ts";
import { pages } from "../pages/index.ts";
import { ActionDialog } from "./ActionDialog.tsx";
import { Banner } from "./Banner.tsx";
import { Login } from "./Login.tsx";
import type { Page } from "./page.ts";
import { paramsOf, place } from "./router.ts";
import type { Query } from "./router.ts";
import { theme, themes } from "./theme.ts";
import type { Theme } from "./theme.ts";

const LEVELS = { broken: "bad", atRisk: "warn", checking: "busy", well: "good" } as const;

/** What stands around every page: where to go, who looks, and whether it can be believed. */
export function Frame() {
  const who = session.value;
  if (who === undefined) return <Banner />;
  if (who === null) return <Login />;
  return (
    <>
      <a class="skip" href="#page">
        Skip to content
      </a>
      <header class="top">
        <Brand cluster={who.cluster} />
        <Menu access={who.access} />
        <Settings user={who.user} isByCertificate={who.isByCertificate} />
      </header>
      <Banner />
      <Shown />
      <ActionDialog />
      <output class="notice">{notice.value}</output>
    </>
  );
}

/** Apart from the frame, which would otherwise be drawn again with every change. */
function Brand({ cluster }: Pick<SessionView, "cluster">) {
  return (
    <a href="/" class="brand">
      <span class={`dot ${LEVELS[overview.value?.health.level ?? "checking"]}`} aria-hidden="true" />
      {overview.value?.cluster.name ?? cluster}
    </a>
  );
}

function Menu({ access }: Pick<SessionView, "access">) {
  const { path } = place.value;
  return (
    <nav class="menu" aria-label="Pages">
      {pages
        .filter(({ isInside, isForFull }) => isInside !== true && (isForFull !== true || access === "Full"))
        .map((page) => (
          <a key={page.path} href={page.path} aria-current={page.path === path ? "page" : undefined}>
            {page.title}
          </a>
        ))}
    </nav>
  );
}

function Settings({ user, isByCertificate }: Pick<SessionView, "user" | "isByCertificate">) {
  return (
    <div class="settings">
      <select
        aria-label="Theme"
        value={theme.value}
        onChange={(event) => (theme.value = event.currentTarget.value as Theme)}
      >
        {themes.map((one) => (
          <option key={one} value={one}>
            {one}
          </option>
        ))}
      </select>
      {isByCertificate === true ? (
        <span class="quiet">{user} · by certificate</span>
      ) : (
        <button type="button" class="quiet" onClick={() => void logOut()}>
          {user ?? "root"} · Log out
        </button>
      )}
    </div>
  );
}

/** undefined = there is no such page. */
export function pageAt(path: string): { readonly page: Page; readonly params: Query } | undefined {
  for (const page of pages) {
    const params = paramsOf(page.path, path);
    if (params !== null) return { page, params };
  }
  return undefined;
}

function Shown() {
  const { path, query } = place.value;
  const found = pageAt(path);
  const title = found?.page.title ?? "Page not found";
  const about = Object.values(found?.params ?? {}).at(-1);
  useEffect(() => {
    document.title = `${about ?? title} · ${session.value?.cluster ?? "Muster"}`;
  }, [title, about]);
  if (found === undefined)
    return (
      <main id="page">
        <h1>{title}</h1>
        <p>
          There is no such page. <a href="/">Go to the overview</a>
        </p>
      </main>
    );
  const { page, params } = found;
  return (
    <main id="page" tabIndex={-1} class={connection.value.kind === "lost" ? "old" : ""}>
      <Title page={page.title} about={about} />
      <p class="question">{page.question}</p>
      <page.View key={path} params={params} query={query} />
    </main>
  );
}

function Title({ page, about }: { readonly page: string; readonly about: string | undefined }) {
  if (about === undefined) return <h1>{page}</h1>;
  return (
    <h1>
      <span class="kind">{page}</span> {about}
    </h1>
  );
}
