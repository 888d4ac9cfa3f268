import { muster, quoteWord } from "./text/quote.ts";

/**
 * What an operation does, as data. Its title and its recovery are derived when they are shown, so they follow renames,
 * and no code has to recognize an operation by its words.
 */

/** A role or a resource. It has an id from the moment at which it exists. */
export interface Reference {
  /** As it was when the operation began. It is shown if the object does not exist. */
  readonly name: string;
  readonly id?: string;
}

/** @template Named how it refers to an object: a procedure gives names, and the core stores references */
export interface Activity<Named = Reference> {
  readonly name: ActivityName;
  /** The role or resource that it changes. */
  readonly subject?: Named | undefined;
  /** With the name and the subject, they identify the work: a later success with the same resolves an interruption. */
  readonly values?: Readonly<Record<string, string>> | undefined;
  /** The resource that its last step creates. When that exists, its work is complete. */
  readonly creates?: Named | undefined;
  /** The guest whose `DiskLocks` it sets. */
  readonly unlocks?: Named | undefined;
  /** Other roles that the recovery names. */
  readonly roles?: readonly Named[] | undefined;
  /** Selects among the recoveries of its kind. */
  readonly variant?: string | undefined;
  /** Words of the command that repeats it. Never a secret. */
  readonly options?: readonly string[] | undefined;
  /** The words of the programs that remove what it has created. */
  readonly removal?: readonly (readonly string[])[] | undefined;
}

/** An activity with the present names of its objects. `roles` has only those that exist. */
type Shown = Required<Pick<Activity<string>, "values" | "roles" | "options" | "removal">> &
  Pick<Activity, "variant"> & {
    readonly subject: string;
    /** The name that the subject had when the operation began. */
    readonly firstName?: string | undefined;
  };

interface Kind {
  /** What its subject is, if it has one. */
  readonly subject?: "role" | "resource";
  /** It leaves the subject's data alone, and makes files that remain when the subject is gone. */
  readonly onlyAdds?: true;
  /** A cluster file that is planned meanwhile would take half of the object for what an interruption has left. */
  readonly builds?: true;
  /** In the imperative, without a full stop. */
  title(shown: Shown): string;
  /** The shell command that finishes or removes its work after an interruption. Only a procedure has one. */
  recovery?(shown: Shown): string;
}

const deletion = (role: string): string => muster`role delete ${role} --force`;
const showVm = ({ subject }: Shown): string => muster`vm show ${subject}`;
const showPool = ({ values }: Shown): string => muster`pool show ${values["pool"]}`;
const listSnapshots = ({ subject }: Shown): string => muster`vm snapshot list ${subject}`;
const ofSnapshot = (verb: string) => (shown: Shown) =>
  `${verb} the snapshot '${shown.values["snapshot"]}' of '${shown.subject}'`;

/** What it removes need not exist. */
function removing({ removal }: Shown): string {
  return removal.length === 0 ? "true" : `${removal.map((args) => args.map(quoteWord).join(" ")).join("; ")} || true`;
}

function restoring({ subject, variant, options, roles, firstName = subject }: Shown): string {
  if (variant === "copy") return deletion(subject);
  // The backups of a deleted role do not follow a rename of the half-restored one.
  const from = variant === "new" && firstName !== subject && !options.includes("--from") && ["--from", firstName];
  const repetition = muster`backup ${variant === "undo" ? "undo" : "restore"} ${subject} ${options} ${from}`;
  // A repetition finds them stopped, and leaves them so.
  const starts = roles.map((role) => muster`role start ${role}`);
  return [...(variant === "new" ? [deletion(subject)] : []), repetition, ...starts].join(" && ");
}

const KINDS = {
  "disk.sync": {
    subject: "resource",
    title: ({ subject, values }) => `Synchronize the copy of disk '${subject}' on ${values["node"]}`,
  },
  "disk.verify": { subject: "resource", title: ({ subject }) => `Compare the copies of disk '${subject}'` },
  "disk.check": {
    subject: "resource",
    title: ({ subject, values }) => `Check the file system of disk '${subject}' on ${values["node"]}`,
  },
  "replica.copy": {
    subject: "resource",
    title: ({ subject, values }) => `Copy the data of '${subject}' to ${values["node"]}`,
  },
  "vm.migrate": {
    subject: "role",
    title: ({ subject, values }) => `Migrate '${subject}' from ${values["from"]} to ${values["to"]}`,
  },
  "backup.run": {
    subject: "role",
    title: ({ subject, values }) =>
      `Back up ${subject ? `'${subject}'` : "the configuration"} (job '${values["job"]}')`,
  },
  "update.run": { title: () => "Update the nodes" },
  "update.scan": { title: () => "Scan the nodes for updates" },

  "standby test": { title: () => "Test the standby", recovery: () => "muster standby test" },
  "standby switchover": { title: () => "Switch the sites over", recovery: () => "muster standby switchover" },
  "role create": {
    subject: "role",
    builds: true,
    title: ({ subject }) => `Create the role '${subject}'`,
    recovery: ({ subject }) => deletion(subject),
  },
  "role update": {
    subject: "role",
    builds: true,
    title: ({ subject }) => `Update the role '${subject}'`,
    recovery: ({ subject, options }) =>
      options.length === 0 ? muster`role start ${subject}` : muster`role update ${subject} ${options}`,
  },
  "role take-over": {
    subject: "role",
    title: ({ subject }) => `Let the role '${subject}' take over`,
    recovery: ({ subject, options }) => muster`role take-over ${subject} ${options}`,
  },
  "role convert": {
    subject: "role",
    title: ({ subject }) => `Convert the containers of role '${subject}'`,
    recovery: ({ subject, options }) => muster`role convert ${subject} ${options}`,
  },
  // Also an undo, so that either clears the report of the other's interruption.
  "backup restore": { subject: "role", title: ({ subject }) => `Restore the role '${subject}'`, recovery: restoring },
  "role join-domain": {
    subject: "role",
    title: ({ subject }) => `Join the role '${subject}' to the domain`,
    recovery: ({ subject, options }) => muster`role join-domain ${subject} ${options}`,
  },
  "cluster join-domain": {
    title: ({ values }) => `Join the cluster to ${values["domain"]}`,
    recovery: ({ values, options }) => muster`cluster join-domain ${values["domain"]} ${options}`,
  },
  "node test-watchdog": {
    title: ({ values }) => `Test the watchdog of node '${values["node"]}'`,
    recovery: ({ values }) => muster`node show ${values["node"]}`,
  },
  "postgresql rotate-key": {
    subject: "role",
    title: ({ subject }) => `Replace the key of '${subject}'`,
    recovery: ({ subject }) => muster`postgresql rotate-key ${subject}`,
  },
  "postgresql detach": {
    subject: "role",
    title: ({ subject }) => `Detach the PostgreSQL of role '${subject}'`,
    recovery: ({ subject, options }) => muster`postgresql detach ${subject} ${options}`,
  },
  "postgresql upgrade": {
    subject: "role",
    title: ({ subject }) => `Upgrade the PostgreSQL of role '${subject}'`,
    recovery: ({ subject, options }) => muster`postgresql upgrade ${subject} ${options}`,
  },

  "disk create": {
    subject: "resource",
    onlyAdds: true,
    builds: true,
    title: ({ subject, values }) => `Create the disk '${subject}' as ${values["id"]}`,
    recovery: ({ subject, values, options }) => muster`disk add ${subject} ${values["id"]} ${options}`,
  },
  "disk add": {
    subject: "resource",
    builds: true,
    title: ({ subject }) => `Add the disk '${subject}'`,
    recovery: ({ subject }) => `${muster`resource start ${subject}`} && ${muster`resource stop ${subject}`}`,
  },
  "disk adopt": {
    subject: "resource",
    builds: true,
    title: ({ subject }) => `Adopt the disk '${subject}'`,
    recovery: ({ subject, options }) => muster`disk adopt ${subject} ${options}`,
  },
  "disk detach": {
    subject: "resource",
    title: ({ subject }) => `Detach the disk '${subject}'`,
    recovery: ({ subject }) => muster`disk detach ${subject}`,
  },
  "disk repair": {
    subject: "resource",
    title: ({ subject }) => `Repair the file system of disk '${subject}'`,
    recovery: ({ subject, variant, options }) =>
      (variant === "online" ? `${muster`resource start ${subject}`}; ` : "") +
      muster`disk repair ${subject} ${options}`,
  },
  "pool remove-device": {
    title: ({ values: { device, node, pool } }) =>
      `Take ${device === undefined ? "the devices of" : `${device} on`} ${node} out of pool '${pool}'`,
    recovery: showPool,
  },
  "volume add": {
    subject: "resource",
    builds: true,
    title: ({ values }) => `Add the volume '${values["name"]}'`,
    recovery: ({ subject, values }) => muster`volume add ${subject} --name ${values["name"]}`,
  },
  "volume remove": {
    subject: "role",
    title: ({ values }) => `Remove the volume '${values["name"]}'`,
    recovery: ({ values }) => muster`volume remove ${values["name"]}`,
  },

  "image add": { title: ({ values }) => `Add the image '${values["name"]}'`, recovery: removing },
  "vm create": {
    subject: "role",
    onlyAdds: true,
    builds: true,
    title: ({ subject }) => `Create the virtual machine '${subject}'`,
    recovery: removing,
  },
  "vm add-disk": {
    subject: "role",
    onlyAdds: true,
    builds: true,
    title: ({ subject, values }) => `Add ${values["sources"]} to '${subject}'`,
    recovery: removing,
  },
  "vm set": { subject: "role", title: ({ subject }) => `Change the disks of '${subject}'`, recovery: showVm },
  "vm clone": {
    subject: "role",
    title: ({ subject, values }) => `Clone '${subject}' as '${values["clone"]}'`,
    recovery(shown) {
      const snapshots = shown.options.map((snapshot) => muster`vm snapshot delete ${shown.subject} ${snapshot}`);
      return `{ ${[...snapshots, ...shown.roles.map(deletion), removing(shown)].join("; ")}; }`;
    },
  },
  "vm delete": {
    subject: "role",
    title: ({ subject }) => `Delete the virtual machine '${subject}'`,
    recovery: ({ subject, options }) => muster`vm delete ${subject} ${options}`,
  },
  "vm resize": {
    subject: "role",
    title: ({ subject, values }) => `Grow ${values["disk"]} of '${subject}'`,
    recovery: ({ subject, values, options }) => muster`vm resize ${subject} ${options} --disk ${values["disk"]}`,
  },
  "vm move-disk": {
    subject: "role",
    title: ({ subject, values }) => `Move ${values["disk"]} of '${subject}' to ${values["to"]}`,
    recovery: ({ subject, values, options }) => muster`vm move-disk ${subject} --disk ${values["disk"]} ${options}`,
  },
  "vm snapshot list": {
    subject: "role",
    title: ({ subject }) => `List the snapshots of '${subject}'`,
    recovery: showVm,
  },
  "vm snapshot create": { subject: "role", title: ofSnapshot("Create"), recovery: listSnapshots },
  "vm snapshot delete": { subject: "role", title: ofSnapshot("Delete"), recovery: listSnapshots },
  // Only a revert that is half done leaves disks that the guest must not start from.
  "vm snapshot revert": {
    subject: "role",
    title: ofSnapshot("Revert to"),
    recovery: ({ subject, values }) => muster`vm snapshot revert ${subject} ${values["snapshot"]}`,
  },
} satisfies Record<string, Kind>;

export type ActivityName = keyof typeof KINDS;
export const activities: Readonly<Record<ActivityName, Kind>> = KINDS;

function shown({
  subject = "",
  values = {},
  roles = [],
  options = [],
  removal = [],
  variant,
}: Activity<string>): Shown {
  return { subject, values, roles, options, removal, variant };
}

export function titleOfActivity(activity: Activity<string>): string {
  return activities[activity.name].title(shown(activity));
}

export function recoveryOfActivity(activity: Activity<string>, firstName?: string): string {
  const recovery = activities[activity.name].recovery!({ ...shown(activity), firstName });
  return activity.unlocks === undefined
    ? recovery
    : `${muster`resource set ${activity.unlocks} DiskLocks=`} && ${recovery}`;
}

/** The words of the options that are set. true stands for a flag, and a list for a repeated option. */
export function optionArgs(
  options: Readonly<Record<string, string | boolean | readonly string[] | undefined>>,
): string[] {
  return Object.entries(options).flatMap(([name, value = false]) =>
    typeof value === "boolean" ? (value ? `--${name}` : []) : [value].flat().flatMap((one) => [`--${name}`, one]),
  );
}
