import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { PROTECT_SMB } from "../../model/file-servers/properties.ts";
import { readShareConfiguration, SHARE_GROUP_ID } from "../../model/file-servers/settings.ts";
import type { Share, ShareConfiguration } from "../../model/file-servers/settings.ts";
import { installAdvice } from "../../model/metapackages.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { Examining, ResourceContext } from "../../monitor/resource-type.ts";
import { wildcardPorts } from "../../platform/listening-ports.ts";
import { isInstalled, runTool, TOOL_PATH } from "../../platform/run.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import { mountsOf, withoutLinks } from "../storage/mounts.ts";
import { groupFile, nsswitchFile, passwdFile, passwordFile, PROBE_ACCOUNT } from "./accounts.ts";
import { Administrators } from "./administrators.ts";
import { Daemon } from "./daemon.ts";
import { hasLibrary } from "./libraries.ts";
import { Membership } from "./membership.ts";
import { inNamespace } from "./namespace.ts";
import { keepsPermissions, restrictRoots } from "./new-roots.ts";
import { probeSmb, SMB_PORT } from "./probes.ts";
import { MEMBER_DEFAULTS, prepareSecurityIds } from "./security-ids.ts";
import { entriesOf, processOf, readStatus, runSambaTool, TooMuchOutput } from "./sessions.ts";
import { modulesIn, PROTECTED, readSambaOptions, smbConf, splitOptionName, WINDOWS_MODULES } from "./smb-conf.ts";
import type { SambaOptions, SambaSite } from "./smb-conf.ts";
import { SmbProbe } from "./smb-probe.ts";

const STOP_LIMIT_MS = 10_000;
const TESTPARM_LIMIT_MS = 5_000;
const READABLE = 0o644;
/** For a share whose mode could not be read. */
const PRIVATE = 0o700;

/** Why this node cannot run Samba for a role, as a clause; null = it can. @param more modules that it needs */
export async function whyNoSamba({ probe }: Examining, ...more: readonly string[]): Promise<string | null> {
  if (process.getuid?.() !== 0) return "the Cluster Service must run as root to serve files";
  if ((await probe.whyNoProgram("smbd", "/", TOOL_PATH)) !== null)
    return `there is no program 'smbd'. ${installAdvice("samba", "samba-vfs-modules")}`;
  const module = [...Object.keys(WINDOWS_MODULES), ...more].find((name) => !hasLibrary(`samba/vfs/${name}.so`));
  if (module !== undefined) return `Samba has no module '${module}'. ${installAdvice("samba-vfs-modules")}`;
  return (await wildcardPorts()).has(SMB_PORT)
    ? `another server has port ${SMB_PORT} on all addresses. Run: systemctl disable --now smbd nmbd`
    : null;
}

/** smbd would ignore an unknown option, and not start with a wrong value. @returns a clause; null = none is wrong */
export async function whyWrongOption(pairs: readonly string[]): Promise<string | null> {
  const options = Object.entries(readSambaOptions(pairs)).map(
    ([name, value]) => `--option=${splitOptionName(name)[1]}=${value}`,
  );
  if (options.length === 0 || !isInstalled("testparm")) return null;
  const { errors } = await runTool("testparm", ["--suppress-prompt", ...options, "/dev/null"], TESTPARM_LIMIT_MS);
  const wrong = /Error setting option '(.*)/.exec(errors)?.[1]?.replace(/'$/, "");
  return wrong === undefined ? null : `SambaOptions: Samba does not accept '${wrong}'. See: man smb.conf`;
}

/** The smbd of one start of a file server. */
export class Samba {
  /** The server's membership in a domain; null = it is in no domain. */
  readonly membership: Membership | null;
  readonly administrators: Administrators;
  readonly probe: SmbProbe;
  readonly #context: ResourceContext;
  readonly #site: SambaSite;
  readonly #options: readonly SambaOptions[];
  /** The names that the shares had when the options were read, by their ids. */
  readonly #namesAtStart: ReadonlyMap<number, string>;
  /** The texts of the files that {@link configure} wrote, by their paths. */
  readonly #written = new Map<string, string>();
  #smbd: Daemon | null = null;
  #served: ShareConfiguration = { shares: [], users: [], groups: [] };

  /** @param options global options that this kind of server needs; an administrator cannot replace them */
  constructor(context: ResourceContext, site: SambaSite, options: SambaOptions = {}) {
    this.#context = context;
    this.#site = site;
    this.membership = Membership.of(context, site);
    this.administrators = new Administrators(context, site);
    const own = readSambaOptions(context.values["SambaOptions"] as readonly string[]);
    const protection = context.values[PROTECT_SMB] === 1 ? PROTECTED : {};
    this.#options = [protection, this.membership ? MEMBER_DEFAULTS : {}, own, this.membership?.options ?? {}, options];
    const reachesDomain = async (): Promise<boolean> => (await this.membership?.reachesController()) ?? true;
    this.probe = new SmbProbe(site, { modules: modulesIn(own), reachesDomain });
    this.#namesAtStart = new Map(readShareConfiguration(context.values).shares.map(({ id, name }) => [id, name]));
    for (const name of ["private", "state"]) mkdirSync(`${site.stateDirectory}/${name}`, { recursive: true });
    writeWhole(`${site.layout.etc}/nsswitch.conf`, nsswitchFile(this.membership ? ["winbind"] : []), READABLE);
  }

  /**
   * Writes the configuration. A running server reloads it, and disconnects the clients that have lost a right.
   *
   * @param modes of the directories, by the id of the share
   */
  async configure(
    configuration: ShareConfiguration,
    passwords: readonly string[],
    modes: ReadonlyMap<number, number>,
  ): Promise<void> {
    const { layout } = this.#site;
    this.#write(`${layout.etc}/group`, groupFile(configuration), READABLE);
    this.#write(`${layout.etc}/passwd`, passwdFile(configuration), READABLE);
    // First, so that no entry of the property can replace it.
    const ofProbe = `${PROBE_ACCOUNT.name}=${this.probe.hash}`;
    this.#write(layout.passwords, passwordFile(configuration, [ofProbe, ...passwords]));
    const mounts = mountsOf("self");
    const administrators = this.administrators.entries;
    const shares = configuration.shares.map((share) => ({
      ...share,
      administrators,
      nameInOptions: this.#namesAtStart.get(share.id) ?? share.name,
      mode: modes.get(share.id) ?? PRIVATE,
      keepsPermissions: keepsPermissions(share.path, mounts),
      hasMounts: mounts.some(({ path }) => `${path}/`.startsWith(`${withoutLinks(share.path, mounts)}/`)),
    }));
    this.#write(layout.smbConf, smbConf(this.#site, this.#options, shares), READABLE);
    if (this.#smbd !== null) {
      await this.#control("smbd", "reload-config");
      await this.#disconnect(this.#served, configuration);
    }
    this.#served = configuration;
  }

  /** For new directories, before they are served. A failure must not keep the server from starting. */
  async restrictRoots(shares: readonly Share[], signal: AbortSignal): Promise<void> {
    await restrictRoots(this.#site.layout, shares, signal).catch((error: unknown) => {
      const names = shares.map(({ name }) => `'${name}'`).join(", ");
      this.#context.warn(`all who may write to ${names} keep Full control of the root (${reasonOf(error)})`);
    });
  }

  /** Whether one of the files that {@link configure} wrote has been changed or removed since. */
  get isChangedByHand(): boolean {
    return [...this.#written].some(([file, text]) => !existsSync(file) || readFileSync(file, "utf8") !== text);
  }

  async start(): Promise<void> {
    const { layout } = this.#site;
    // The server must start on a full disk too, so that files can be deleted.
    await prepareSecurityIds(this.#site, this.membership !== null).catch((error: unknown) =>
      this.#context.warn(`${reasonOf(error)}, so some users may be refused until its next start`),
    );
    await this.membership?.start();
    // smbd needs a session of its own, which the monitor gives it, and also the option --no-process-group.
    const args = ["smbd", "--foreground", "--no-process-group", "--debug-stdout", "--configfile", layout.smbConf];
    this.#smbd = new Daemon(this.#context, "smbd", inNamespace(layout, args));
    await this.#smbd.untilReady(() => this.problem());
  }

  /** A clause; null = it answers. */
  problem(): Promise<string | null> {
    return probeSmb(this.#site.addresses[0]!);
  }

  /** Disconnects its clients. */
  async closeShare({ name }: Share): Promise<void> {
    await this.#control("smbd", "close-share", name);
  }

  /** Whether a client has a file open, with CTDB on any node. */
  async hasOpenFiles(): Promise<boolean> {
    try {
      return entriesOf((await readStatus(this.#site.layout))["open_files"]).length > 0;
    } catch (error) {
      if (error instanceof TooMuchOutput) return true;
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#smbd?.stop(STOP_LIMIT_MS), this.membership?.stop()]);
  }

  #write(file: string, text: string, mode?: number): void {
    writeWhole(file, text, mode);
    this.#written.set(file, text);
  }

  #control(...args: readonly string[]): Promise<string> {
    return runSambaTool(this.#site.layout, "smbcontrol", args);
  }

  /** Samba checks rights only when a client connects, and reads a user's password and groups only at the login. */
  async #disconnect(before: ShareConfiguration, after: ShareConfiguration): Promise<void> {
    const rightsOf = (share?: Share): string => JSON.stringify([share?.path, share?.write, share?.read]);
    for (const share of before.shares) {
      const now = after.shares.find(({ name }) => name === share.name);
      if (rightsOf(now) === rightsOf(share)) continue;
      await this.#control("smbd", now?.path === share.path ? "close-denied-share" : "close-share", share.name);
    }
    const reduced = before.users.filter(({ id, groups, passwordVersion }) => {
      const now = after.users.find((user) => user.id === id);
      return now?.passwordVersion !== passwordVersion || groups.some((group) => !now.groups.includes(group));
    });
    if (reduced.length > 0) await this.#logOut(reduced.map(({ id }) => SHARE_GROUP_ID + id));
  }

  /** By number, because a user who was removed no longer has a name. */
  async #logOut(userIds: readonly number[]): Promise<void> {
    // Without the open files, of which the user may have too many to list.
    const { sessions } = await readStatus(this.#site.layout, "--processes");
    const processes = entriesOf(sessions)
      .filter(({ uid }) => userIds.includes(uid as number))
      .map(processOf);
    for (const process of new Set(processes)) if (process !== null) await this.#control(process, "shutdown");
  }
}
