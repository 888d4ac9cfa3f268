import type { AssignedMember, SlotReport } from "../../model/replicas/members.ts";
import { psqlCommand } from "../../model/replicas/postgresql.ts";
import type { Condition } from "../../model/status/conditions.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { slotOf } from "./configuration.ts";
import { QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import { formatPosition } from "./rules/log.ts";
import { bytesOf } from "./session.ts";
import type { Session } from "./session.ts";

/** Replication slots keep the log that other members still need. Slots with other names belong to the user. */

export interface Slot {
  readonly name: string;
  /** The oldest position that it keeps; null = it has been given up, at max_slot_wal_keep_size. */
  readonly position: number | null;
  readonly isActive: boolean;
  /** How much more may be written until it is given up; null = there is no limit. */
  readonly leftBytes: number | null;
  /** Whether it keeps VACUUM from removing rows. */
  readonly holdsRows: boolean;
  readonly isTemporary: boolean;
  /** A logical slot that is to be copied to the replicas. null before version 17, as is the next. */
  readonly isFailover: boolean | null;
  /** The slot was created as a copy of a failover slot. That stays true after a promotion. */
  readonly isSynced: boolean | null;
}

/** An SQL expression for all slots, as JSON. */
export const SLOTS = `(select coalesce(json_agg(json_build_object('name', slot_name, 'isActive', active,
  'position', case when wal_status <> 'lost' then ${bytesOf("restart_lsn")} end, 'leftBytes', safe_wal_size,
  'holdsRows', xmin is not null or catalog_xmin is not null, 'isTemporary', temporary,
  'isFailover', to_jsonb(slot) -> 'failover', 'isSynced', to_jsonb(slot) -> 'synced')), '[]')
  from pg_replication_slots as slot)`;

/** Each of these writes a small file. */
const LIMIT_MS = 5_000;
const OWN = /^muster_\d+$/;

async function create(session: Session, name: string): Promise<void> {
  await session.query("select pg_create_physical_replication_slot($1, true)", LIMIT_MS, [name]);
}

async function drop(session: Session, { name, isActive }: Slot): Promise<void> {
  const end = "select pg_terminate_backend(active_pid, 1000) from pg_replication_slots where slot_name = $1";
  if (isActive) await session.query(end, LIMIT_MS, [name]);
  await session.query("select pg_drop_replication_slot($1)", LIMIT_MS, [name]);
}

function othersOf({ assignment, context }: Parts): AssignedMember[] {
  return assignment.members.filter(({ node }) => node !== context.nodeName);
}

/**
 * A slot that was given up refuses its standby, so it is made again when that member is back.
 *
 * @param isShortOfSpace the log of members that are away is given up now, before the disk is full
 */
export async function keepSlotsOfPrimary(parts: Parts, session: Session, isShortOfSpace: boolean): Promise<Slot[]> {
  const { slots } = await session.row<{ slots: Slot[] }>(`select ${SLOTS} as slots`, LIMIT_MS);
  const others = othersOf(parts);
  for (const slot of slots)
    if (OWN.test(slot.name) && !others.some((member) => slotOf(member) === slot.name)) await drop(session, slot);
  for (const member of others) {
    const slot = slots.find(({ name }) => name === slotOf(member));
    const isComplete = copyOn(parts.assignment.ledger.complete, member.node) !== undefined;
    const isAway = !member.isUp && !isComplete;
    const goes = slot !== undefined && (isAway ? isShortOfSpace : slot.position === null);
    if (goes) await drop(session, slot);
    if (goes && isAway) parts.context.warn(`its disk is almost full, so it no longer keeps the log for ${member.node}`);
    if ((goes || slot === undefined) && !isAway) await create(session, slotOf(member));
  }
  return slots;
}

/**
 * Maintains a standby's replication slots. A standby keeps the WAL that the primary keeps, so that a member that is
 * away need not be copied after a failover.
 *
 * The standby drops the slots that it held as a primary. Its feedback would pass the `xmin` of such a slot on, and
 * VACUUM would never again remove a row. A logical slot of its own would stop the copying of all others.
 */
export async function keepSlotsOfStandby(parts: Parts, session: Session, ofPrimary: readonly Slot[]): Promise<Slot[]> {
  const { slots, redo } = await session.row<{ slots: Slot[]; redo: number }>(
    `select ${SLOTS} as slots, ${bytesOf("redo_lsn")} as redo from pg_control_checkpoint()`,
    LIMIT_MS,
  );
  const wanted = new Map(
    othersOf(parts).map((member) => {
      const kept = ofPrimary.find(({ name }) => name === slotOf(member))?.position ?? null;
      // The primary may have to be rewound to the last common checkpoint.
      return [slotOf(member), member.node === parts.assignment.primary ? redo : kept];
    }),
  );
  for (const slot of slots.filter(({ name }) => OWN.test(name))) {
    const position = Math.min(wanted.get(slot.name) ?? -1, redo);
    if (position < 0 || slot.position === null || slot.holdsRows) await drop(session, slot);
    else if (position > slot.position)
      await session.query("select pg_replication_slot_advance($1, $2)", LIMIT_MS, [
        slot.name,
        formatPosition(position),
      ]);
  }
  for (const [name, position] of wanted)
    if (position !== null && !slots.some((slot) => slot.name === name && !slot.holdsRows)) await create(session, name);
  const former = parts.server.local.synchronizesSlots ? slots.filter((one) => one.isFailover && !one.isSynced) : [];
  for (const slot of former) await drop(session, slot);
  return slots.filter((one) => !former.includes(one));
}

/** Not those that are still being created, or that serve the first copy of a table or a single query. */
const STAYING = `select slot_name::text as name, database::text, active_pid as pid from pg_replication_slots
  where slot_type = 'logical' and not failover and not temporary and confirmed_flush_lsn is not null
  and invalidation_reason is null and slot_name !~ '^pg_[0-9]+_sync_'
  and (not active or active_pid in (select pid from pg_stat_replication where state in ('catchup', 'streaming')))`;

/**
 * On a primary that synchronizes slots. A logical slot follows a failover only with an option that is off by default,
 * and that many clients cannot give. It can be set only while the slot is idle, so the client must connect again.
 *
 * @param connect makes a session for logical replication
 * @returns the slot that it has changed, because the member's other checks wait for each; null = none is left
 */
export async function makeSlotFollow(session: Session, connect: (database: string) => Session): Promise<string | null> {
  const [slot] = await session.query<{ name: string; database: string; pid: number | null }>(STAYING, LIMIT_MS);
  if (slot === undefined) return null;
  const own = connect(slot.database);
  try {
    // The client is disconnected only if this session works. The change waits until the slot is free.
    await own.query("IDENTIFY_SYSTEM", QUERY_LIMIT_MS);
    await Promise.all([
      own.query(`ALTER_REPLICATION_SLOT "${slot.name}" (FAILOVER true)`, QUERY_LIMIT_MS),
      session.query("select pg_terminate_backend($1)", QUERY_LIMIT_MS, [slot.pid]),
    ]);
    return slot.name;
  } finally {
    own.close();
  }
}

/** A member's report about the slots of other programs: those that follow a failover, and those that are local. */
export function reportedSlots(parts: Parts, slots: readonly Slot[], isPrimary: boolean): SlotReport {
  const usable = slots.filter((one) => !OWN.test(one.name) && !one.isTemporary && one.position !== null);
  const follows = (one: Slot): boolean =>
    parts.server.local.synchronizesSlots && (isPrimary ? one.isFailover : one.isSynced) === true;
  const namesOf = (some: readonly Slot[]): string[] => some.map(({ name }) => name).sort();
  const following = usable.filter(follows);
  const local = isPrimary ? usable.filter((one) => !follows(one)) : [];
  return {
    ...(following.length > 0 && { slots: namesOf(following) }),
    ...(local.length > 0 && { localSlots: namesOf(local) }),
  };
}

/**
 * The copy of a slot becomes usable only when the subscriber has passed a later snapshot, which an idle primary does
 * not write. The process that makes the copies sleeps for up to 30 s, unless a reload wakes it.
 *
 * @returns whether a copy is still awaited
 */
export async function hurrySlots(parts: Parts, own: readonly Slot[], ofPrimary: readonly Slot[], address: string) {
  const { server } = parts;
  const ready = reportedSlots(parts, own, false).slots ?? [];
  const wanted = reportedSlots(parts, ofPrimary, true).slots ?? [];
  if (!ofPrimary.some(({ name, isActive }) => isActive && wanted.includes(name) && !ready.includes(name))) return false;
  const session = server.sessionWith(address);
  await session.query("select pg_log_standby_snapshot()", QUERY_LIMIT_MS).catch(() => null);
  session.close();
  server.reload();
  return true;
}

/** A slot that has used half of its limit, as a clause; null = there is none. */
export function whySlotGrows(parts: Parts, slots: readonly Slot[], position: number): string | null {
  const slot = slots.find((one) => one.position !== null && position - one.position > (one.leftBytes ?? Infinity));
  if (slot === undefined) return null;
  const member = othersOf(parts).find((one) => slotOf(one) === slot.name);
  const whom = member === undefined ? `the slot '${slot.name}'` : member.node;
  const then = member === undefined ? "that slot is given up" : `${member.node} needs a fresh copy`;
  return `it keeps more than half of max_slot_wal_keep_size for ${whom}. At the limit, ${then}`;
}

/** Only logical slots can move with the primary. null = a replica has none that is unused. */
export function strandedSlot({ context }: Parts, slots: readonly Slot[]): Omit<Condition, "kind"> | null {
  const slot = slots.find(({ name, isActive, isSynced }) => !OWN.test(name) && !isActive && isSynced !== true);
  if (slot === undefined) return null;
  const { nodeName, values } = context;
  return {
    text:
      `the slot '${slot.name}' is unused on the replica on ${nodeName}, and keeps log there. It did not move ` +
      `with the primary, so its client needs a new one. Drop this one on ${nodeName}`,
    command: `${psqlCommand(values)} -c "select pg_drop_replication_slot('${slot.name}')"`,
  };
}
