import type { ReplicationPart } from "./replicas/members.ts";

/**
 * What general code asks of a resource type instead of its name. Only built-in types have traits (resource-types.ts).
 * Nodes of two releases must decide alike, so a change that alters a decision needs a new functional level.
 */
export interface ResourceTraits {
  // ---- settings ----------------------------------------------------------------

  /**
   * Private properties whose values, taken together, no other resource of the type may have. Of properties in one list
   * the first that is not empty counts.
   */
  readonly unique?: readonly (readonly string[])[];
  /** A resource can be created without its required properties, because the cluster itself reads none of them. */
  readonly mayBeIncomplete?: true;
  /** Lists whose entries are too long for a line, so that a pending change shows only their names. */
  readonly listsShownByName?: readonly string[];

  // ---- programs ----------------------------------------------------------------

  /**
   * The type has no limits: it starts no programs, or those of storage that roles wait for, which run beside the
   * service.
   */
  readonly isInfrastructure?: true;
  /** It keeps a program of the administrator running, who alone knows what that writes and how clients reach it. */
  readonly keepsProgramRunning?: true;
  /** Its program runs only at certain times, so being online does not show that it works. */
  readonly runsOnSchedule?: true;
  /** Its node forwards IPv4 for it. */
  readonly forwardsPackets?: true;
  /** Its instances send each other what they do not encrypt themselves. */
  readonly needsTunnels?: true;
  /** It can run in a monitor that continues while the service restarts, if all its storage is fenced. */
  readonly mayOutliveService?: true;
  /** The operating system can start it too, so nodes check for copies that the cluster does not manage. */
  readonly mayRunUnmanaged?: true;
  /** It can be online on two nodes at once, as a live migration of its role requires. */
  readonly mayOverlap?: true;
  /** Its memory can be saved or sent, and it continues from that with the values that it was started with. */
  readonly savesMemory?: true;
  /** The type's part in a role whose servers replicate their own data. */
  readonly replication?: ReplicationPart;

  // ---- clients -----------------------------------------------------------------

  /** The private property with the address that clients use. */
  readonly clientAddress?: string;
  /** Clients reach it at the addresses of the nodes, and not at one of its role. */
  readonly servesAtNodeAddresses?: true;
  /** It registers a name in DNS. */
  readonly registersName?: true;

  // ---- data --------------------------------------------------------------------

  /** It gives its role access to files, and writes none of them by itself. A restore needs it online. */
  readonly isStorage?: true;
  /**
   * It stands for a device, which exists before its role and after it. So a role takes it by its name from Available
   * Storage and returns it, and no document creates it or chooses its owners.
   */
  readonly outlivesRole?: true;
  /** Its private properties have users with passwords, whose removal a restore must not undo. */
  readonly hasShareUsers?: true;
  /** Its relation to the shared volume that its property Volume names. */
  readonly volume?: "uses" | "serves";
  /**
   * Its data are disk images. They belong to it wherever they are stored, so it claims them itself, and its own backup
   * reads them, also while it is offline.
   */
  readonly hasImages?: true;
  /** The private property with the directory of its data; absent = DataDirectory. */
  readonly dataDirectory?: string;
  /** It mounts and creates no files for the resources that depend on it, except at a path that its settings name. */
  readonly providesOnlyKnownPaths?: true;
  /** It configures objects of the kernel that no namespace separates, so a node cannot run an isolated copy of it. */
  readonly cannotBeIsolated?: true;

  // ---- new roles and the cluster file ------------------------------------------

  /** The word of `role create --template` that makes it, if that needs no other choice. */
  readonly template?: string;
  /** `role create` makes it for what the role runs, and before that. */
  readonly precedesWorkload?: true;
  /** Its possible owners follow from where its data are. */
  readonly ownersFollowData?: true;
  /**
   * Properties that keep their present values unless an entry gives them. Those that are `elsewhere` have a key of
   * their own, or are identifiers, so no export has them as properties. Those that are `open` are chosen by a
   * procedure.
   */
  readonly keptByApply?: { readonly elsewhere?: readonly string[]; readonly open?: readonly string[] };

  // ---- failures and times ------------------------------------------------------

  /** The type's embedded failures are problems of the resource itself, which has no application inside. */
  readonly reportsProblems?: true;
  /** Its stop flushes the writes of the resources that depend on it, so it must never stop before them. */
  readonly stopsAfterDependents?: true;
  /** The longest that a health check takes, unless it has a HealthCheckTimeout; absent = the monitor's limit. */
  readonly checkLimitMs?: number;
  /** One request that stays unanswered for this long fails it, whatever its HealthCheckThreshold is. */
  readonly silenceLimitMs?: number;
  /** By how much its start delays the others on a slow node, if that is much. `bench -- full-node` checks it. */
  readonly startWorkMs?: number;
}
