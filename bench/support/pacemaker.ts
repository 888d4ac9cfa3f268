import type { Lab } from "../../src/lab/lab.ts";
import { sh, until } from "../../test/storage/rounds/commands.ts";
import { corosyncText } from "../failover/pacemaker.ts";

const POLL_MS = 2_000;

const START_SCRIPT = `
mkdir -p /etc/corosync /var/log/corosync /var/lib/corosync
cat > /etc/corosync/corosync.conf
install -d -o hacluster -g haclient -m 0750 /run/crm /var/log/pacemaker
install -d -o hacluster -g haclient -m 0750 /var/lib/pacemaker /var/lib/pacemaker/cib /var/lib/pacemaker/pengine
mkdir -p /run/resource-agents
setsid --fork corosync -f < /dev/null > /dev/null 2>&1
until corosync-cfgtool -s; do sleep 0.5; done
setsid --fork pacemakerd < /dev/null > /dev/null 2>&1`;

/** Pacemaker with fencing on all hosts of a lab. */
export class PacemakerCluster {
  readonly #lab: Lab;
  readonly #tokenMs: number;
  readonly #prepare: string;
  #status = "";

  private constructor(lab: Lab, tokenMs: number, prepare: string) {
    this.#prepare = prepare;
    this.#lab = lab;
    this.#tokenMs = tokenMs;
  }

  /**
   * @param resources the element of its configuration
   * @param prepare a script that runs on a host before each start
   * @param constraints that element
   */
  static async start(
    lab: Lab,
    tokenMs: number,
    resources: string,
    prepare = "",
    constraints = "<constraints/>",
  ): Promise<PacemakerCluster> {
    const pacemaker = new PacemakerCluster(lab, tokenMs, prepare);
    await Promise.all(lab.hosts.map(({ name }) => pacemaker.startNode(name)));
    await pacemaker.#until("all nodes of Pacemaker are online", () => pacemaker.#areOnline());
    // In one change, because no resource may start before its constraints are there.
    const input = (await sh(lab.hosts[0]!, "cibadmin --query --scope configuration"))
      .replace("<resources/>", () => resources)
      .replace("<constraints/>", () => constraints);
    await sh(lab.hosts[0]!, "cibadmin --replace --scope configuration --xml-pipe", { input });
    return pacemaker;
  }

  async startNode(name: string): Promise<void> {
    const text = corosyncText(this.#lab, this.#tokenMs);
    // As pcs sets two nodes up: either has a quorum, and fencing decides between them.
    const input = this.#lab.hosts.length === 2 ? text.replace("votequorum\n", "$&  two_node: 1\n") : text;
    await sh(this.#lab.host(name), this.#prepare + START_SCRIPT, { input });
  }

  /** Waits until all these resources run. @returns the node of the first */
  async settledOwner(ids: readonly string[]): Promise<string> {
    const ownerOf = (id: string): string | undefined =>
      new RegExp(`<resource id="${id}"[^>]* role="Started"[^>]*>\\s*<node name="(\\w+)"`).exec(this.#status)?.[1];
    await this.#until("Pacemaker runs its resources", () => this.#areOnline() && ids.every(ownerOf));
    // A node that has returned is still being unfenced and probed.
    await sh(this.#lab.hosts[0]!, "crm_resource --wait");
    return ownerOf(ids[0]!)!;
  }

  #areOnline(): boolean {
    return (
      this.#status.match(/<node name="\w+"[^>]* online="true"[^>]* pending="false"/g)?.length === this.#lab.hosts.length
    );
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const check = async (): Promise<boolean> => {
      this.#status = await sh(this.#lab.hosts[0]!, "crm_mon -1 --inactive --output-as=xml || :");
      return holds();
    };
    await until(what, check, { everyMs: POLL_MS }).catch((error: unknown) => {
      throw new Error(`${(error as Error).message}\n${this.#status}`);
    });
  }
}

/** An element such as `instance_attributes` of the object with this id. */
export function pairs(kind: string, id: string, values: Readonly<Record<string, string>>): string {
  const all = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${kind} id="${id}-${kind}">${all.join("")}</${kind}>`;
}
