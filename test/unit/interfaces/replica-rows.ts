import { findReplicaSet } from "../../../src/core/index.ts";
import type { SourceReport } from "../../../src/model/replicas/members.ts";
import type { JobName } from "../../../src/service/peers/jobs.ts";
import { addFollowingRole, addReplicatedRole, changeLedger, reportAll, ROLE } from "./replicated-role.ts";
import { file } from "./rows.ts";
import type { Rows } from "./rows.ts";
import type { Site } from "./site.ts";

/** The rows of procedure-rows.ts for replicated roles. */

const before = ({ facade }: Site) => addReplicatedRole(facade, ["n1", "n2"]);

async function withLostPrimary({ facade }: Site): Promise<void> {
  await addReplicatedRole(facade, ["n3", "n1"], { AsynchronousReplicas: ["n1"] });
  facade.loseLastNode();
}

/** @param flag an option without a value */
const onNode = (node: string, flag?: string) => ({
  before,
  line: `${ROLE} ${node} ${flag === undefined ? "" : `--${flag}`}`,
  form: [ROLE, { node, ...(flag !== undefined && { [flag]: "yes" }) }] as const,
  input: { group: ROLE, node, ...(flag !== undefined && { [flag]: true }) },
});

const added = (node: string) => ({ ...onNode(node), form: [null, { role: ROLE, node }] as const });

const withSetting = (pair: string) => ({
  before,
  line: `${ROLE} ${pair}`,
  form: [ROLE, { settings: pair }] as const,
  input: { group: ROLE, settings: [pair] },
});

const withRule = (rule: string) => ({
  before,
  line: `${ROLE} '${rule}'`,
  form: [ROLE, { rule }] as const,
  input: { group: ROLE, rule },
});

const JOB_RESULTS: Readonly<Record<string, unknown>> = {
  "postgresql.createDatabase": { password: "drawn", refusal: null },
  "postgresql.resetPassword": "drawn",
  "postgresql.facts": {
    owner: "postgres",
    bytes: 2 ** 31,
    extensions: [],
    columnOptions: [],
    slots: [],
    unsyncedTables: [],
  },
  "postgresql.checkUpgrade": 2_000,
  "postgresql.version": null,
  "postgresql.checkNode": null,
  "postgresql.upgradeCopy": null,
  "postgresql.settleCopy": null,
  "postgresql.analyze": null,
  "postgresql.prepareDetach": null,
  "postgresql.detach": null,
  "postgresql.retireCopy": null,
  "postgresql.startDetached": null,
};

/** The nodes do every job, and the primary commits an upgrade at once. */
export async function withServers(site: Site): Promise<void> {
  const { facade } = site;
  await addReplicatedRole(facade, ["n1", "n2"], { Version: 15 });
  for (const [name, result] of Object.entries(JOB_RESULTS)) facade.jobs[name as JobName] = () => result as never;
  const send = facade.command.bind(facade);
  facade.command = async (command, ...rest) => {
    const done = await send(command, ...rest);
    if (command.verb !== "replica.upgrade") return done;
    const { id } = findReplicaSet(facade.state(), ROLE).ledger.upgrade!;
    await changeLedger(facade, "n1", { kind: "commitUpgrade", id, copy: "n1:new" });
    reportAll(facade, { n1: { copy: "n1:new" } });
    facade.passTime(20_000);
    return done;
  };
}

const withDatabase = (database: string) => ({
  before: withServers,
  line: `${ROLE} ${database}`,
  form: [ROLE, { database }] as const,
  input: { group: ROLE, database },
});

const ofUser = (user: string) => ({
  before: withServers,
  line: `${ROLE} ${user}`,
  form: [ROLE, { user }] as const,
  input: { group: ROLE, user },
});

const toVersion = (to: number) => ({
  before: withServers,
  line: `${ROLE} --to ${to}`,
  form: [ROLE, { to: String(to) }] as const,
  input: { group: ROLE, to },
});

const detachedTo = (to: string) => ({
  before: withServers,
  line: `${ROLE} --to ${to}`,
  form: [ROLE, { to }] as const,
  input: { group: ROLE, to },
});

/** The members of a role that follows a source, which each see in this state. */
const following = (state: SourceReport["state"], flag?: "force") => ({
  async before({ facade }: Site) {
    await addFollowingRole(facade, ["n1", "n2"]);
    const report = { activity: "waiting", source: { state, text: "the evidence" } } as const;
    reportAll(facade, { n1: report, n2: report });
  },
  line: `${ROLE} ${flag === undefined ? "" : `--${flag}`}`,
  form: [ROLE, Object.fromEntries(flag === undefined ? [] : [[flag, "yes"]])] as const,
  input: { group: ROLE, ...(flag !== undefined && { [flag]: true }) },
});

export const replicaRows: Rows = {
  "role take-over": [
    following("stopped"),
    { ...following("unknown"), error: /the evidence. The newest copy is on n1.*Later commits of the source are lost/ },
    { ...following("unknown", "force"), warning: /Later commits of the source are lost/ },
    { ...following("stopping", "force"), error: /has not stopped: the evidence/ },
  ],
  "postgresql detach": [
    detachedTo("/srv/main"),
    { ...detachedTo("/srv/orders/main"), error: /outside of \/srv\/orders/ },
    { ...detachedTo("/srv/main"), before: withLostPrimary, error: /n3 is down/ },
    { ...detachedTo("/srv/main"), before: following("stopped").before, error: /has not taken over/ },
  ],
  "postgresql create-database": [
    { ...withDatabase("shop"), isReading: true },
    { ...withDatabase("a.b"), error: /letters, digits/ },
  ],
  "postgresql reset-password": [
    { ...ofUser("shop"), isReading: true },
    { ...ofUser("muster_replica"), error: /letters, digits/ },
  ],
  "postgresql upgrade": [
    { ...toVersion(17), warning: /disconnected for about 6 s.*one copy for about 21 s/ },
    { ...toVersion(17), before: withLostPrimary, error: /is not online/ },
  ],
  "postgresql set-certificate": [
    { before, line: `${ROLE} --remove`, form: [ROLE, { remove: "yes" }], input: { group: ROLE, remove: true } },
    {
      before,
      line: `${ROLE} --certificate ${file("certificate", "none")} --key ${file("key", "none")}`,
      form: [ROLE, { certificate: "none", key: "none" }],
      input: { group: ROLE, certificate: "none", key: "none" },
      error: /not an unencrypted private key/,
    },
  ],
  "replica add": [
    added("n3"),
    { ...added("n2"), error: /already has a copy/ },
    {
      ...added("n3"),
      async before(site) {
        await before(site);
        site.facade.answers.examine = () => ({ before: null, after: "it has PostgreSQL 16" });
      },
      error: /n3 cannot keep a copy: it has PostgreSQL 16/,
    },
  ],
  "replica set": [
    { ...onNode("n2", "asynchronous"), warning: /only the copy on n1/ },
    { ...onNode("n1", "asynchronous"), error: /n1 has the primary's copy/ },
  ],
  "replica remove": [
    { ...onNode("n2"), warning: /cannot fail over/ },
    { ...onNode("n1"), error: /n1 has the primary's copy/ },
  ],
  "replica rebuild": [
    { ...onNode("n2"), warning: /cannot fail over/ },
    { ...onNode("n1"), error: /n1 is the primary/ },
  ],
  "replica promote": [
    { ...onNode("n1", "force"), before: withLostPrimary, warning: /are lost[^]*n3 has every commit, but n3 is down/ },
    { ...onNode("n1"), before: withLostPrimary, error: /It is asynchronous.*1970.*Positions: n1 0\/800, n3 unknown/ },
    { ...onNode("n3", "force"), before: withLostPrimary, error: /n3 cannot be promoted: n3 is down/ },
    { ...onNode("n1", "empty"), before: withLostPrimary, error: /n1 has data/ },
    { ...onNode("n2", "force"), error: /The copy on n1 has every commit/ },
  ],
  "postgresql set": [
    withSetting("search_path=app,public"),
    { ...withSetting("fsync=off"), error: /could lose commits/ },
  ],
  "postgresql allow": [
    withRule("host a,b all 10.1.0.0/16 scram-sha-256"),
    { ...withRule("host all all 10.1.0.1 trust"), error: /prefix length/ },
  ],
  "postgresql rotate-key": [
    { before, line: ROLE, form: [ROLE, {}], input: { group: ROLE }, warning: /need the new certificate/ },
    { before, line: "absent", form: ["absent", {}], input: { group: "absent" }, error: /absent/ },
  ],
  "postgresql disallow": [
    withRule("local all  all peer"),
    { ...withRule("local all all trust"), error: /no such rule/ },
  ],
};
