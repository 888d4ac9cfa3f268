import { readShareConfiguration } from "../../model/file-servers/settings.ts";
import { muster } from "../../model/text/quote.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { runTool } from "../../platform/run.ts";
import type { ToolResult } from "../../platform/run.ts";
import type { Layout } from "./layout.ts";
import { inNamespace } from "./namespace.ts";

const WBINFO_LIMIT_MS = 20_000;

/** Finds DOMAIN\NAME entries of shares that match no account. Samba ignores them, and only refuses the user. */
export class DomainNames {
  readonly #context: ResourceContext;
  readonly #layout: Layout;
  /** The entries that the domain has confirmed. They are not looked up again. */
  #known = new Set<string>();

  constructor(context: ResourceContext, layout: Layout) {
    this.#context = context;
    this.#layout = layout;
  }

  /** The first problem, as a clause; null = there is none, or no controller answers. */
  async problem(): Promise<string | null> {
    const { values, groupName, signal } = this.#context;
    const local = [String(values["ServerName"]).toUpperCase(), "BUILTIN"];
    const join = muster`role join-domain ${groupName.replace(/#\d+$/, "")}`;
    const { shares } = readShareConfiguration(values);
    const entries = shares
      .flatMap(({ name, write, read }) => [...write, ...read].map((entry) => ({ share: name, entry })))
      .filter(({ entry }) => entry.includes("\\") && !local.includes(nameOf(entry).split("\\")[0]!.toUpperCase()));
    this.#known = new Set(entries.map(({ entry }) => entry).filter((entry) => this.#known.has(entry)));
    for (const { share, entry } of entries) {
      if (this.#known.has(entry) || signal.aborted) continue;
      const names = `share '${share}' names ${entry}`;
      if (!values["Domain"]) return `${names}, but the server is not in a domain. Remove that name, or run: ${join}`;
      const { code, output } = await this.#wbinfo(`--name-to-sid=${nameOf(entry)}`);
      // The error is the same for an unknown name and for a controller that does not answer.
      if (code !== 0 && (await this.#wbinfo("--ping-dc")).code !== 0) return null;
      const problem = code === 0 ? wrongKind(entry, output.includes("SID_USER")) : "which the domain does not know";
      if (problem !== null) return `${names}, ${problem}. Correct it with: ${muster`share set ${share}`}`;
      this.#known.add(entry);
    }
    return null;
  }

  #wbinfo(option: string): Promise<ToolResult> {
    return runTool(...inNamespace(this.#layout, ["wbinfo", option]), WBINFO_LIMIT_MS);
  }
}

const nameOf = (entry: string): string => entry.replace(/^@/, "");

function wrongKind(entry: string, isUser: boolean): string | null {
  if (isUser !== entry.startsWith("@")) return null;
  return isUser ? `which is a user, written ${nameOf(entry)}` : `which is a group, written @${entry}`;
}
