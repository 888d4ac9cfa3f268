import { muster } from "../../model/text/quote.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { runSambaTool } from "./sessions.ts";
import type { SambaSite } from "./smb-conf.ts";
import type { Warnings } from "./warnings.ts";

/** Samba requires it of every client that reads or sets auditing entries, as `robocopy /COPYALL` does. */
const PRIVILEGE = "SeSecurityPrivilege";
/** Samba gives it every privilege. */
const BUILT_IN = "builtin\\administrators";

/** Keeps the holders of {@link PRIVILEGE} in line with the property Administrators. The rest is in the smb.conf. */
export class Administrators {
  /** As in the property. */
  readonly entries: readonly string[];
  readonly #context: ResourceContext;
  readonly #site: SambaSite;
  #isDue = true;

  constructor(context: ResourceContext, site: SambaSite) {
    this.#context = context;
    this.#site = site;
    this.entries = context.values["Administrators"] as readonly string[];
  }

  /** Begins the work, unless it has succeeded. A start does not wait for it, because it may need a controller. */
  check(warnings: Warnings): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    void this.#apply()
      .catch(reasonOf)
      .then((problem) => {
        warnings.set("administrators", problem);
        this.#isDue = problem !== null;
      });
  }

  async #apply(): Promise<string | null> {
    const rights = (...args: string[]): Promise<string> =>
      runSambaTool(this.#site.layout, "net", ["sam", "rights", ...args, PRIVILEGE]);
    const holders = (await rights("list")).toLowerCase().split("\n").filter(Boolean);
    const wanted = new Map(this.entries.map((entry) => [this.#sambaNameOf(entry).toLowerCase(), entry]));
    // An account that no longer has a name is listed by its SID, and can no longer log in.
    for (const name of holders)
      if (name.includes("\\") && name !== BUILT_IN && !wanted.has(name)) await rights("revoke", name);
    const unknown: string[] = [];
    for (const [name, entry] of wanted)
      if (!holders.includes(name)) await rights("grant", name).catch(() => unknown.push(entry));
    if (unknown.length === 0) return null;
    const command = muster`resource set ${this.#context.resource.name.replace(/#\d+$/, "")}`;
    return `Administrators names ${unknown[0]}, which is not found. Correct it with: ${command} Administrators=NAME`;
  }

  #sambaNameOf(entry: string): string {
    if (entry.includes("\\")) return entry.replace(/^@/, "");
    return entry.startsWith("@") ? `Unix Group\\${entry.slice(1)}` : `${this.#site.name}\\${entry}`;
  }
}
