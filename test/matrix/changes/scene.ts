import { join } from "node:path";
import type { LabHost } from "../../../src/lab/lab.ts";
import type { GroupView, ResourceView } from "../../../src/model/views.ts";
import { Client } from "../client.ts";
import type { Endpoint } from "../client.ts";
import type { Site } from "../site.ts";
import { Administrator } from "./administrator.ts";

/** What the rows and columns of the change matrix have in common: a cluster, its roles and their clients. */

/** Commands run here. No change removes or stops this node. */
export const HOME = "n1";
/** A machine with all software, which is no node at first. */
export const SPARE = "spare";
const COMMAND_LIMIT_MS = 300_000;

type Step = (scene: Scene, role: Role) => Promise<unknown>;

/** Of the cluster file. */
export type Section = "roles" | "vms" | "volumes" | "disks";

/** @param size such as 300M */
export type Resize = (size: string) => Promise<unknown>;

/** A row. */
export interface Kind {
  readonly name: string;
  /** The template, or the option of `role create`, that it stands for. */
  readonly covers?: string;
  /** The types whose properties are changed. The first is that of the resource that serves. */
  readonly types: readonly string[];
  /** Those of their properties that locate no data of this kind. */
  readonly unusedProperties?: readonly string[];
  /** The property with the directory that an administrator can move by hand. */
  readonly movable?: string;
  /** Programs of this machine, beyond those of its lab. */
  readonly needs?: readonly string[];
  /** Creates the role, on its former disk if it had one. @returns where its clients go */
  create(scene: Scene, role: Role): Promise<Endpoint>;
  /** Gives a role without data what its client needs, and no command of Muster makes. */
  readonly fill?: Step;
  /** Default: `role stop` and `role delete`, which keep the data. @returns whether its preview named their loss */
  remove?(scene: Scene, role: Role): Promise<boolean>;
  /** Renames what it has besides the role and its resources. */
  readonly renameParts?: Step;
  /** The noun of its `rename`; default: role. */
  readonly noun?: string;
  /** Its address is not a resource of the role. */
  readonly hasNoAddress?: true;
  /** It runs on several nodes. */
  readonly hasMembers?: true;
  /** The settings that move it to a port. */
  portSettings?(port: number): string;
  /** A setting that is accepted, and with which it cannot start. */
  readonly badSetting?: string;
  /** Adds an object to one of its lists. @returns whether a client can use that object */
  addEntry?(scene: Scene, role: Role): Promise<() => Promise<boolean>>;
  /** Enlarges its storage, and checks that. @param resize in place of its command */
  grow?(scene: Scene, role: Role, resize?: Resize): Promise<unknown>;
  /** The entry of the cluster file that has the size of its storage. A disk outside of a pool has none. */
  sizedEntry?(scene: Scene, role: Role): Promise<readonly [Section, string]>;
  /** The role whose backup has its data; default: itself. */
  backedUpAs?(role: Role): string;
  /** Examines the backup that follows a group of changes. */
  readonly checkBackup?: Step;
  /** For what is no role of the failover cluster: its commands for each column that applies. */
  readonly ownChanges?: Readonly<Record<string, Step>>;
  /** Starts what it needs on a host that has booted. */
  afterBoot?(scene: Scene, role: Role, host: string): Promise<unknown>;
}

/** A column. */
export interface Change {
  readonly name: string;
  /** A failover and a backup follow the changes of each group. */
  readonly group: "names" | "settings" | "data" | "cluster";
  /** The roles that may get new processes. */
  readonly restarts: "none" | "role" | "storage" | "all";
  /** A refusal is a right answer also in a healthy cluster. */
  readonly mayBeRefused?: true;
  appliesTo?(kind: Kind): boolean;
  readonly run: Step;
}

export interface Role {
  readonly kind: Kind;
  /** Unique and lasting. It names the files and disks that the matrix makes for the role. */
  readonly key: string;
  name: string;
  /** Its name before the last rename. */
  formerName?: string;
  address: string;
  /** Absent = the default of its kind. */
  port?: number;
  share?: string;
  /** The settings that an upgrade has changed, as words of `role create`. */
  upgraded?: string;
  /** What its commands were given, by the keys that refer to it in the cluster file. */
  secrets?: Readonly<Record<string, string>>;
  /** Its storage has data of an earlier `create`. */
  hasData: boolean;
  client: Client;
}

export class Scene {
  readonly site: Site;
  readonly admin: Administrator;
  readonly roles: Role[] = [];
  /** The nodes of the cluster, which changes add and remove. */
  readonly members: Set<string>;
  /** The member that is powered off. */
  down: string | null = null;
  /** For a change that has a state in its middle which the views must agree on. The runner sets it. */
  compareViews!: () => Promise<void>;
  #serial = 0;

  constructor(site: Site) {
    this.site = site;
    this.members = new Set(site.nodes);
    const program = ["env", "MUSTER_BUILT=1", process.execPath, join(site.build.root, "bin", "muster.js")];
    this.admin = new Administrator({
      run: async (args, host = HOME) => {
        const done = await this.host(host).run([...program, ...args], { timeoutMs: COMMAND_LIMIT_MS });
        const isData = done.code === 0 && (args.includes("--json") || args.includes("export"));
        return { code: done.code, text: done.stdout + (isData ? "" : done.stderr) };
      },
      configuration: () => this.ask("/document"),
    });
  }

  /** A number that nothing has used yet. */
  serial(): number {
    return ++this.#serial;
  }

  freeAddress(): string {
    const address = `10.77.0.${20 + (this.serial() % 170)}`;
    return this.roles.some((role) => role.address === address) ? this.freeAddress() : address;
  }

  freePort(): number {
    return 20_000 + this.serial();
  }

  host(name: string): LabHost {
    return this.site.lab.host(name);
  }

  get runningHosts(): LabHost[] {
    return this.site.lab.hosts.filter(({ name, isOn }) => isOn && name !== "storage");
  }

  /** @param path without /v1 @throws Error if no node answers */
  async ask<Answer>(path: string, body?: object): Promise<Answer> {
    const answer = await this.site.ask<Answer>(path, body);
    if (answer === null) throw new Error(`no node answers ${path}`);
    return answer;
  }

  async ownerOf({ name }: Pick<Role, "name">): Promise<string> {
    return (await this.ask<GroupView>(`/groups/${encodeURIComponent(name)}`)).ownerNode!;
  }

  /** A resource of the role, or of the role of its volume. @param type default: the one that serves */
  async resourceOf(role: Role, type = role.kind.types[0]!): Promise<ResourceView> {
    const groups = [role.name, `${role.name}#primary`, role.kind.backedUpAs?.(role)];
    const all = await this.ask<ResourceView[]>("/resources");
    const found = all.find((one) => one.type === type && groups.includes(one.group));
    if (found === undefined) throw new Error(`role '${role.name}' has no ${type}`);
    return found;
  }

  /** Creates a role, and starts its client. */
  async add(kind: Kind, name?: string): Promise<Role> {
    const key = `${kind.name.replace(/-.*/, "").slice(0, 8)}${this.serial()}`;
    const role = { kind, key, name: name ?? key, address: this.freeAddress(), hasData: false } as Role;
    role.client = new Client(this.site.lab.client, await kind.create(this, role));
    role.hasData = true;
    this.roles.push(role);
    return role;
  }

  /** Deletes a role. Its client keeps trying. */
  async remove(role: Role): Promise<void> {
    if (role.kind.remove === undefined) {
      await this.admin.run(`role stop ${role.name}`);
      await this.admin.run(`role delete ${role.name}`);
    } else if (await role.kind.remove(this, role)) {
      role.hasData = false;
      role.client.giveUp({ fromMs: 0, toMs: Date.now() });
    }
  }
}
