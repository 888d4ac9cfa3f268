import { isDeepStrictEqual } from "node:util";
import type { Page } from "playwright-core";
import { isCoreRole } from "../../../src/model/roles/core-roles.ts";
import type { GroupView } from "../../../src/model/views.ts";
import type { Visit } from "../../console/support/desk.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { untilNone } from "./checks.ts";
import { HOME } from "./scene.ts";
import type { Scene } from "./scene.ts";

/** Compares what the command line, the console in a real browser, and the metrics show. */

const AGREEMENT_LIMIT_MS = 30_000;

interface Shown {
  /** "2 of 3" */
  readonly nodesUp: string | undefined;
  readonly rolesOnline: string | undefined;
  /** By the name of each role: whether it is online. */
  readonly roles: Readonly<Record<string, boolean>>;
}

function shown(text: string, roles: readonly (readonly [string, boolean])[]): Shown {
  return {
    nodesUp: /(\d+ of \d+)\s+nodes up/.exec(text)?.[1],
    rolesOnline: /(\d+ of \d+)\s+roles online/.exec(text)?.[1],
    roles: Object.fromEntries(roles.filter(([name]) => !isCoreRole(name))),
  };
}

async function byCommands({ site }: Scene): Promise<Shown> {
  const { stdout } = await site.cluster.try(HOME, "status");
  const roles = await site.cluster.json<GroupView[]>(HOME, "role", "list");
  return shown(
    stdout,
    roles.map(({ name, state }) => [name, state === "Online"]),
  );
}

async function byMetrics(scene: Scene): Promise<Shown> {
  const socket = `/var/lib/muster/nodes/${HOME}/api.sock`;
  const text = await sh(scene.host(HOME), `curl --silent --fail --unix-socket ${socket} http://localhost/metrics`);
  const samples = (name: string): [string, boolean][] =>
    [...text.matchAll(new RegExp(`^${name}\\{.*(?:role|member)="(.*?)".*\\} (\\d)$`, "gm"))]
      .filter(([, label]) => !isCoreRole(label!))
      .map(([, label, value]) => [label!, value === "1"]);
  const count = (name: string): number => samples(name).filter(([, isSet]) => isSet).length;
  const nodes = `${count("muster_node_up")} of ${samples("muster_node_up").length} nodes up`;
  const byState = [...text.matchAll(/^muster_groups\{.*state="(\w+)".*\} (\d+)$/gm)];
  const total = byState.reduce((sum, [, , value]) => sum + Number(value), 0);
  const roles = `${byState.find(([, state]) => state === "Online")?.[2]} of ${total} roles online`;
  return shown(`${nodes}, ${roles}`, samples("muster_group_online"));
}

export class Views {
  readonly #scene: Scene;
  readonly #visit: Visit;
  #page: Page | null = null;

  constructor(scene: Scene, visit: Visit) {
    this.#scene = scene;
    this.#visit = visit;
  }

  /** For the end of all sessions, as at a rotation of the keys. Otherwise the page stays open, and must follow. */
  async logOut(): Promise<void> {
    await this.#page?.context().close();
    this.#page = null;
  }

  async #byConsole(): Promise<Shown> {
    if (this.#page === null) {
      const { url } = await this.#scene.ask<{ readonly url: string }>("/session/link", {});
      this.#page = (await this.#visit(url, { reducedMotion: "reduce" })).page;
    }
    const page = this.#page;
    const open = (name: RegExp) =>
      page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name }).click();
    await open(/^Overview/);
    await page.locator(".figure").first().waitFor();
    const figures = (await page.locator(".figure").allInnerTexts()).join(" ");
    await open(/^Roles/);
    await page.getByRole("heading", { name: "Roles", level: 1 }).waitFor();
    const rows = await page.getByRole("table", { name: "Roles" }).locator("tbody tr:has(a)").allInnerTexts();
    const cells = rows.map((row) => row.trim().split(/\s*[\t\n]\s*/));
    // An online role with a condition shows that in place of its state.
    return shown(
      figures,
      cells.map(([name, state]) => [name!, !/offline|failed|pending|part|unknown/i.test(state!)]),
    );
  }

  /** @throws Broken if they differ for longer than an update takes */
  check(): Promise<void> {
    return untilNone("status", AGREEMENT_LIMIT_MS, async () => {
      const [commands, metrics, page] = await Promise.all([
        byCommands(this.#scene),
        byMetrics(this.#scene),
        this.#byConsole(),
      ]);
      const isSame = isDeepStrictEqual(commands, metrics) && isDeepStrictEqual(commands, page);
      return isSame ? null : `the views differ: ${JSON.stringify({ commands, metrics, console: page })}`;
    });
  }
}
