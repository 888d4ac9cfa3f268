import { isAbsolute, normalize } from "node:path";
import { whyNoMember } from "../drivers/postgresql/inspection.ts";
import { Member } from "../drivers/postgresql/member.ts";
import type { Promoter } from "../drivers/postgresql/member.ts";
import { invalid } from "../model/errors.ts";
import { SOURCE, SOURCE_PASSWORD } from "../model/replicas/members.ts";
import { checkAccessRule, settingsOf } from "../model/replicas/postgresql-settings.ts";
import { readSource } from "../model/replicas/postgresql-source.ts";
import { POSTGRESQL_PRIMARY, POSTGRESQL_SERVER, POSTGRESQL_SWITCHOVER } from "../model/replicas/postgresql.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { pollUntil, TIMER_MAX_MS, withinMs } from "../platform/clock.ts";
import { text, userOf } from "./application-place.ts";
import { builtIn } from "./built-in.ts";

/** The three types of a replicated PostgreSQL role. On one node they share a monitor, and in it a {@link Member}. */

/** By the id of the role. */
const members = new Map<string, Member>();
const PROGRESS_MS = 1_000;

function memberOf({ replication }: ResourceContext): Member | undefined {
  return members.get(replication.assignment?.role ?? "");
}

/** The work has limits of its own, which may be longer than PendingTimeout. */
async function withProgress(context: ResourceContext, work: Promise<unknown> | undefined): Promise<void> {
  const timer = setInterval(() => context.progress(), PROGRESS_MS);
  await Promise.resolve(work).finally(() => clearInterval(timer));
}

export const postgresqlServer = defineResourceType<Member>({
  ...builtIn(POSTGRESQL_SERVER),
  stopsWhileStarting: true,

  validate(values, { isGated }) {
    if (!isGated) throw invalid("type", "replicas need nodes that are machines of their own. See: muster lab --help");
    for (const name of ["Directory", "Programs", "SocketDirectory"]) {
      const path = text(values, name);
      const isPlain = isAbsolute(path) && normalize(path) === path && /^[\w./+@-]+[^/]$/.test(path);
      if (!isPlain && (path !== "" || name === "Directory"))
        throw invalid(name, "a path that begins with / is required, without spaces, quotes or a / at its end");
    }
    if (["", "root", "0"].includes(text(values, "User"))) throw invalid("User", "PostgreSQL does not run as root");
    if (text(values, SOURCE) !== "") readSource(text(values, SOURCE), SOURCE);
    if (/\p{Cc}/u.test(text(values, SOURCE_PASSWORD))) throw invalid(SOURCE_PASSWORD, "it must be one line");
    settingsOf(values["Settings"] as readonly string[]);
    for (const rule of values["AccessRules"] as readonly string[]) checkAccessRule(rule);
    const odd = (values["UserMaps"] as readonly string[]).find((line) =>
      /\p{Cc}|\\$|^\s*("?muster"?\s|include)/u.test(line),
    );
    if (odd !== undefined) throw invalid("UserMaps", `'${odd}' must be one line, of another map than 'muster'`);
  },

  whyNotHere: whyNoMember,

  async open(context) {
    const { assignment } = context.replication;
    if (assignment === null) throw new Error("this node is not a member of its role");
    return new Member(context, (await userOf(context.values))!, assignment);
  },

  async online({ signal }, member) {
    // The member of a role that was just deleted may still be stopping, and would then remove this one's files.
    const hasItsPort = ({ assignment, server }: Member): boolean =>
      assignment.role !== member.assignment.role &&
      server.files.socketDirectory === member.server.files.socketDirectory;
    await pollUntil(() => !members.values().some(hasItsPort), { everyMs: 50, limitMs: TIMER_MAX_MS, signal });
    signal.throwIfAborted();
    members.set(member.assignment.role, member);
    await member.start();
  },

  changed: (_context, member) => member.reconfigure(),

  offline: (context, member) => withProgress(context, member.stop()),

  terminate: (_context, member) => member.end(),

  close(_context, member) {
    member.end();
    if (members.get(member.assignment.role) !== member) return;
    members.delete(member.assignment.role);
    member.server.files.remove();
  },
});

interface Promotion {
  readonly member: Member;
  readonly promoter: Promoter;
  readonly opened: Promise<boolean>;
}

export const postgresqlPrimary = defineResourceType<Promotion>({
  ...builtIn(POSTGRESQL_PRIMARY),
  startsNoPrograms: true,
  stopsWhileStarting: true,

  open(context) {
    const member = memberOf(context);
    if (member === undefined) throw new Error(`its role has no ${POSTGRESQL_SERVER} on this node`);
    const { promise: opened, resolve } = Promise.withResolvers<boolean>();
    const onFailure = (reason: string): void => context.signalFailure({ reason, isFinal: true });
    return { member, opened, promoter: { start: context.startGeneration, onOpen: () => resolve(true), onFailure } };
  },

  // If the server fails, its own resource reports that, and the cluster stops this one.
  async online(context, { member, promoter, opened }) {
    member.promote(promoter);
    while (!(await withinMs(opened, PROGRESS_MS, false)) && !context.signal.aborted) {
      context.stillWaiting(member.awaited);
      context.progress();
    }
  },

  offline: (context, { member, promoter }) => withProgress(context, member.demote(promoter, true)),

  terminate: (_context, { member, promoter }) => member.demote(promoter, false),
});

export const postgresqlSwitchover = defineResourceType({
  ...builtIn(POSTGRESQL_SWITCHOVER),
  startsNoPrograms: true,
  online: () => undefined,
  offline: (context) => withProgress(context, memberOf(context)?.handOver()),
});
