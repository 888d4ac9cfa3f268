import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";

/** A real browser that looks at a real cluster, and counts what an administrator has to click. */

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** What comes at all comes within a second; a busy machine takes longer. */
const LIMIT_MS = 12_000;
const CLICKS_MAX = 4;

interface Violation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

export async function openBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox"] });
}

export class Visitor {
  readonly page: Page;
  /** What the browser complained of: a console that works gives it no reason. */
  readonly complaints: string[] = [];
  clicks = 0;

  private constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(LIMIT_MS);
    page.on("pageerror", (error) => this.complaints.push(error.message));
    page.on("console", (message) => {
      if (/Content Security Policy/i.test(message.text())) this.complaints.push(message.text());
    });
  }

  /** In a browser window that has no cookies yet. @param link that logs in, or an address */
  static async open(browser: Browser, link: string, options: BrowserContextOptions = {}): Promise<Visitor> {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
    const visitor = new Visitor(await context.newPage());
    await visitor.page.goto(link);
    return visitor;
  }

  async click(role: "link" | "button", name: string | RegExp): Promise<void> {
    this.clicks += 1;
    await this.page
      .getByRole(role, { name, exact: typeof name === "string" })
      .first()
      .click();
  }

  /** Reads what an action would do, and does it. @param plan what must stand there */
  async confirm(name: string, plan: string | RegExp): Promise<void> {
    this.clicks += 1;
    const dialog = this.page.locator("dialog[open]");
    await dialog.getByText(plan).first().waitFor();
    await dialog.getByRole("button", { name, exact: true }).click();
    await dialog.waitFor({ state: "hidden" });
  }

  /** Does something to what the page is about, by keyboard, after its command was shown. @param verb of the command */
  async act(noun: string, name: string, label: string, verb = label.toLowerCase()): Promise<void> {
    const actions = this.page.locator(noun === "resource" ? ".leaf .actions" : ".headline .actions");
    const button = actions.getByText(label, { exact: true });
    await button.waitFor({ state: "attached" });
    if (!(await button.isVisible())) await actions.locator("summary").press("Enter");
    await button.press("Enter");
    await this.confirm(label, new RegExp(`muster ${noun} ${verb} .?${name}`));
  }

  /** Waits until this stands on the page. */
  async reads(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).first().waitFor();
  }

  /** Opens a page, and waits until it shows what it is for. */
  async goto(path: string): Promise<void> {
    await this.page.goto(new URL(path, this.page.url()).href);
    await this.page.getByRole("heading", { level: 1 }).waitFor();
    await this.page.getByText("Loading…").first().waitFor({ state: "hidden" });
  }

  /** What an administrator does in a week begins at the first page, and is done after at most four clicks. */
  async errand(run: () => Promise<void>): Promise<void> {
    await this.goto("/");
    this.clicks = 0;
    await run();
    assert.ok(this.clicks <= CLICKS_MAX, `${this.clicks} clicks`);
  }

  /** What a screen reader or the keyboard could not do, by axe-core. */
  async accessible(): Promise<void> {
    const violations = (await this.page.evaluate(
      `${AXE}; axe.run(document, { resultTypes: ["violations"] }).then((result) => result.violations)`,
    )) as readonly Violation[];
    const told = violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary ?? ""}`);
    assert.deepEqual(told, [], this.page.url());
  }
}
