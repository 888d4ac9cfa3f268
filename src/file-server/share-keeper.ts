import { digestOf, readShareConfiguration, SHARE_PROBLEMS, writeConfirmation } from "../model/file-servers.ts";
import type { Share, ShareProblem, ShareProtocol } from "../model/file-servers.ts";
import { reasonOf } from "../monitor/resource-type.ts";
import type { PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { whyNoGanesha } from "./ganesha.ts";
import type { Ganesha } from "./ganesha.ts";
import type { Samba } from "./samba.ts";
import { checkSharePaths } from "./share-paths.ts";
import type { Warnings } from "./warnings.ts";

export interface ShareServers {
  /** The mount points that shares may be in. */
  readonly roots: () => readonly string[];
  readonly samba: Samba;
  readonly ganesha: Ganesha | null;
  readonly warnings: Warnings;
}

/**
 * Keeps the servers of one start in line with the shares and users of the resource, and confirms that to the cluster.
 * A share with a problem is left out and reported. It fails neither the other shares nor the role.
 */
export class ShareKeeper {
  readonly #context: ResourceContext;
  readonly #servers: ShareServers;
  #applied: { readonly values: PrivateValues; readonly confirmation: string } | null = null;
  /** The shares whose directories have been seen. */
  readonly #seen = new Set<number>();
  #running: Promise<void> | null = null;
  #isClosed = false;

  constructor(context: ResourceContext, servers: ShareServers) {
    this.#context = context;
    this.#servers = servers;
  }

  /** Begins to apply a change, if there is one. */
  follow(): void {
    if (this.#applied?.values !== this.#context.values) this.check();
  }

  /** Begins to look at the directories again. */
  check(): void {
    if (this.#isClosed) return;
    const { warnings } = this.#servers;
    this.#running ??= this.apply()
      .catch((error: unknown) => warnings.set("shares", `its shares cannot be changed: ${reasonOf(error)}`))
      .finally(() => (this.#running = null));
  }

  /** Nothing more is changed or started. */
  close(): void {
    this.#isClosed = true;
  }

  /** @throws Error if the file system or a server does not answer */
  async apply(): Promise<void> {
    const { roots, samba, ganesha, warnings } = this.#servers;
    const { values } = this.#context;
    const configuration = readShareConfiguration(values);
    const { shares } = configuration;
    const problems = await checkSharePaths(shares, roots(), ({ id }) => !this.#seen.has(id));
    for (const { id } of shares) if (!problems.has(id)) this.#seen.add(id);
    const exported = shares.filter(({ protocol }) => protocol === "nfs");
    const noNfs = exported.length === 0 ? null : await whyNoGanesha();
    if (noNfs !== null) for (const { id } of exported) problems.set(id, noNfs);
    const confirmation = writeConfirmation({ digest: digestOf(values), problems });
    if (this.#isClosed) return;
    if (this.#applied?.values !== values || this.#applied.confirmation !== confirmation) {
      const served = (wanted: ShareProtocol): Share[] =>
        shares.filter(({ id, protocol }) => protocol === wanted && !problems.has(id));
      await samba.configure({ ...configuration, shares: served("smb") }, values["Passwords"] as readonly string[]);
      await ganesha?.serve(served("nfs"));
      this.#applied = { values, confirmation };
      this.#context.setMemo(confirmation);
    }
    warnings.set("shares", describeProblems(shares, problems));
  }
}

function describeProblems(shares: readonly Share[], problems: ReadonlyMap<number, ShareProblem>): string | null {
  const [first, ...others] = shares.filter(({ id }) => problems.has(id));
  if (first === undefined) return null;
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  return `share '${first.name}'${more} is not served: ${SHARE_PROBLEMS[problems.get(first.id)!]}`;
}
