import { flag, name, optional, secret } from "../commands/field.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { content, integer, line, path, repeated, shownAs } from "./field.ts";

export interface NewDatabaseOutcome extends ProcedureOutcome {
  /** The connection string, with the password; absent in a dry run. */
  readonly url?: string;
}

export interface NewPasswordOutcome extends ProcedureOutcome {
  /** Absent in a dry run. */
  readonly password?: string;
}

const pem = (description: string, longest: number) => ({ ...content(description, longest), isPem: true as const });
const group = shownAs("role", name("the role"));
const node = name("the node of the replica");
const asynchronous = optional(flag("no commit waits for it, and it is never promoted automatically"));
const rule = line("a line of pg_hba.conf");

export const replicaProcedures = {
  "replica add": procedure({
    api: "POST /groups/:group/replicas/:node",
    subject: subject("role", "configuration", "group"),
    description: "Keep a further copy of a replicated role on a node",
    fields: { group, node, asynchronous },
  }),
  "replica set": procedure({
    api: "PATCH /groups/:group/replicas/:node",
    subject: subject("role", "configuration", "group"),
    description: "Make a replica synchronous or asynchronous",
    fields: { group, node, synchronous: optional(flag("commits wait for it, so it can be promoted")), asynchronous },
  }),
  "replica remove": procedure({
    api: "DELETE /groups/:group/replicas/:node",
    subject: subject("role", "configuration", "group"),
    description: "Stop keeping a copy on a node. Its files stay",
    fields: { group, node },
  }),
  "replica rebuild": procedure({
    api: "POST /groups/:group/replicas/:node/rebuild",
    subject: subject("role", "configuration", "group"),
    description: "Replace the data of a replica with a fresh copy from the primary",
    fields: { group, node },
  }),
  "replica promote": procedure({
    api: "POST /groups/:group/replicas/:node/promotion",
    subject: subject("role", "running", "group"),
    description: "Promote a copy that may lack commits, when no complete one is left",
    waits: true,
    fields: {
      group,
      node,
      force: optional(flag("accept the loss; without it, the command only states what would be lost")),
      empty: optional(flag("begin with an empty database, because no member has data")),
    },
    help: "For a switchover, which loses nothing, use: muster role move ROLE --to NODE",
  }),
  "postgresql set": procedure({
    api: "POST /groups/:group/postgresql/settings",
    subject: subject("role", "running", "group"),
    description: "Change settings of postgresql.conf on all members",
    arguments: ["group", "settings"],
    fields: {
      group,
      settings: optional(secret(repeated(line("each as NAME=VALUE")))),
      reset: optional(repeated(line("a setting that gets its default again"))),
      restart: optional(flag("restart the members that need it, one at a time, with a switchover")),
    },
    help: `Examples:
  muster postgresql set orders work_mem=64MB search_path=app,public
  muster postgresql set orders max_connections=300 --restart`,
  }),
  "postgresql allow": procedure({
    api: "POST /groups/:group/postgresql/rules",
    subject: subject("role", "configuration", "group"),
    description: "Add a rule to pg_hba.conf on all members",
    arguments: ["group", "rule"],
    fields: { group, rule, first: optional(flag("before the other rules; the first one that matches decides")) },
    help: "Example:\n  muster postgresql allow orders 'hostssl shop app 10.1.0.0/16 scram-sha-256'",
  }),
  "postgresql disallow": procedure({
    api: "POST /groups/:group/postgresql/rule-removals",
    subject: subject("role", "configuration", "group"),
    description: "Remove a rule from pg_hba.conf on all members",
    arguments: ["group", "rule"],
    fields: { group, rule },
  }),
  "postgresql rotate-key": procedure({
    api: "POST /groups/:group/postgresql/key",
    subject: subject("role", "running", "group"),
    description: "Replace the key and the certificate of all members, without a restart",
    fields: { group },
  }),
  "postgresql set-certificate": procedure({
    api: "PUT /groups/:group/postgresql/certificate",
    subject: subject("role", "running", "group"),
    description: "Give all members your own certificate, or renew it, without a restart",
    fields: {
      group,
      certificate: optional(pem("PEM: the server's certificate, then those of its authorities", 32_768)),
      key: optional(secret(pem("PEM: its private key, unencrypted", 16_384))),
      remove: optional(flag("present the certificate that Muster has made again")),
    },
    help: "Example:\n  muster postgresql set-certificate orders --certificate fullchain.pem --key privkey.pem",
  }),
  "postgresql create-database": procedure({
    api: "POST /groups/:group/postgresql/databases",
    subject: subject("role", "running", "group"),
    description: "Create a database with its user, and print the connection string",
    arguments: ["group", "database"],
    fields: {
      group,
      database: line("the name of the new database"),
      user: optional(shownAs("name", line("its owner, which is created too; default: the name of the database"))),
    },
    answers: answer<NewDatabaseOutcome>(),
  }),
  "postgresql reset-password": procedure({
    api: "POST /groups/:group/postgresql/passwords",
    subject: subject("role", "running", "group"),
    description: "Give a database user a new password, and print it. Open connections stay",
    arguments: ["group", "user"],
    fields: { group, user: line("the name of the database user") },
    answers: answer<NewPasswordOutcome>(),
  }),
  "postgresql detach": procedure({
    api: "POST /groups/:group/postgresql/detachment",
    subject: subject("role", "configuration", "group"),
    description: "Turn the primary of a replicated role into a plain Debian server, and delete the role",
    fields: { group, to: shownAs("directory", path("its new data directory, on the same file system")) },
    help: "Example:\n  muster postgresql detach orders --to /var/lib/postgresql/15/orders",
  }),
  "postgresql upgrade": procedure({
    api: "POST /groups/:group/postgresql/upgrade",
    subject: subject("role", "running", "group"),
    description: "Upgrade a role to a new major version of PostgreSQL",
    fields: {
      group,
      to: shownAs("version", integer("the new version, which every node must have", { minimum: 16, maximum: 99 })),
      programs: optional(path("the directory of its programs; default: Debian's")),
      loseSlots: optional(flag("accept that the clients of some replication slots need new ones")),
    },
    help: `Clients are disconnected meanwhile. --dry-run checks every node, and states for how long:
  muster postgresql upgrade orders --to 17 --dry-run`,
  }),
};
