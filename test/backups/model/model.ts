/**
 * Which bytes each role and each backup must have, as the guide promises it. It imports nothing from src/, and knows
 * neither ids of roles nor where their disks are: a role is an object.
 */

export const KEEP_LAST = 2;
export const KEEP_FORMER_MS = 24 * 3_600_000;

export interface Disk {
  value: number;
}

/** By their names. */
export type Disks = Record<string, Disk>;

export interface Former {
  readonly disks: Disks;
  readonly untilMs: number;
  /** The role's disks were added, removed or moved since, so an undo may be refused. */
  isDisturbed: boolean;
}

export interface Role {
  /** The last one, if it is deleted. */
  name: string;
  disks: Disks;
  /** Oldest first. */
  formers: Former[];
}

export interface Backup {
  readonly id: string;
  readonly site: Site;
  /** null = the configuration. */
  readonly role: Role | null;
  /** The name of the role at that time. */
  readonly label: string;
  readonly values: Readonly<Record<string, number>>;
  /** The number of the `backup run`; null = the cluster has made it by itself. */
  readonly run: number | null;
  /** A moment after it was made. */
  readonly afterMs: number;
  readonly snapshots: readonly string[];
  /** Its snapshots were removed behind the cluster's back. */
  isLost: boolean;
}

/** One cluster. */
export interface Site {
  readonly id: string;
  readonly roles: Role[];
}

export function valuesOf(disks: Disks): Record<string, number> {
  return Object.fromEntries(Object.entries(disks).map(([name, { value }]) => [name, value]));
}

export function disksFrom({ values }: Backup): Disks {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { value }]));
}

/** A backup that the cluster has made by itself does not stand in for a lost one. */
export function newestOf(history: readonly Backup[]): Backup | undefined {
  const requested = history.findLast(({ run }) => run !== null);
  return requested?.isLost === true ? requested : history.at(-1);
}

export class Model {
  /** Oldest first. Those that have expired, or whose loss was accepted, are removed. */
  backups: Backup[] = [];
  /** Disks that no guest has, by their paths. Their data must stay. */
  readonly detached = new Map<string, Disk>();

  historyOf(site: Site, role: Role | null): Backup[] {
    return this.backups.filter((one) => one.site === site && one.role === role);
  }

  hasLoss(site: Site): boolean {
    return this.backups.some((one) => one.site === site && one.isLost);
  }

  /** Only its own cluster may remove it, only with enough newer ones of its role, and not while any is lost. */
  mayExpire(backup: Backup, by: Site): boolean {
    const history = this.historyOf(by, backup.role);
    return backup.site === by && !this.hasLoss(by) && history.length - history.indexOf(backup) > KEEP_LAST;
  }

  /** The role gets these disks. It keeps the present ones for an undo. */
  replace(role: Role, disks: Disks, nowMs: number): void {
    for (const former of role.formers) former.isDisturbed = true;
    role.formers.push({ disks: role.disks, untilMs: nowMs + KEEP_FORMER_MS, isDisturbed: false });
    role.disks = disks;
    for (const [path, disk] of this.detached) if (Object.values(disks).includes(disk)) this.detached.delete(path);
  }
}
