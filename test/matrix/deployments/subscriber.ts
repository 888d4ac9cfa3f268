import { ADDRESS, READ_ADDRESS, ROLE } from "../../postgresql/support/site.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { condaPrograms, installFromConda } from "../../support/conda.ts";
import { issueCertificate, SERVER_NAME } from "../certificate.ts";
import type { Deployment, Site } from "../site.ts";
import { createRole, threeReplicas } from "./postgresql.ts";

/** Replicated PostgreSQL 17 with a certificate of its owner, and a logical subscriber on the client's host. */

const PROGRAMS = condaPrograms("postgresql", "17");
const DATA = "/var/lib/postgresql/subscriber";
const AS_POSTGRES = `cd /; runuser -u postgres -- ${PROGRAMS}`;
/** The defaults would wait a minute for a primary that has lost power. */
const TIMEOUTS = "-c wal_retrieve_retry_interval=500ms -c wal_receiver_timeout=5s";
const CATCH_UP_MS = 120_000;
/** What changes the primary, or the replicas that the subscriber waits for. */
const VICTIMS = /^(owner|standby)(-postmaster|-replication|-data|-role)?$/;

function psql({ lab }: Site, host: string, query: string): Promise<string> {
  const server = `host=${host} dbname=postgres connect_timeout=2`;
  return sh(lab.client, `${AS_POSTGRES}/psql -XAtq -v ON_ERROR_STOP=1 '${server}'`, { input: query });
}

async function subscribe(site: Site, authority: string): Promise<void> {
  await psql(site, ADDRESS, "create publication everything for table ledger");
  const options = `-k ${DATA} -c listen_addresses= ${TIMEOUTS}`;
  await sh(
    site.lab.client,
    `${AS_POSTGRES}/initdb --no-sync -D ${DATA}; ${AS_POSTGRES}/pg_ctl start -D ${DATA} -l ${DATA}/log -o '${options}'`,
  );
  const tls = `sslmode=verify-full sslrootcert=${authority}`;
  const source = `host=${SERVER_NAME} hostaddr=${ADDRESS} ${tls} connect_timeout=2`;
  await psql(
    site,
    DATA,
    `create table ledger (id bigint primary key);
    create subscription feed connection '${source}' publication everything with (failover)`,
  );
}

/** The clients continue to write. So it must get the rows of an earlier read, and have none that a later one lacks. */
async function whySubscriberDiffers(site: Site): Promise<string | null> {
  const rowsOf = async (host: string) => new Set((await psql(site, host, "select id from ledger")).split("\n"));
  const countOnlyIn = (one: Set<string>, other: Set<string>): number => [...one].filter((id) => !other.has(id)).length;
  const patiently = { everyMs: ASK_MS, limitMs: CATCH_UP_MS, ignoresErrors: true };
  const published = () => until("the primary answers", () => rowsOf(ADDRESS), patiently);
  const earlier = await published();
  let received = new Set<string>();
  const isComplete = async (): Promise<boolean> => countOnlyIn(earlier, (received = await rowsOf(DATA))) === 0;
  if (!(await until("it has caught up", isComplete, patiently).catch(() => false)))
    return `the subscriber lacks ${countOnlyIn(earlier, received)} rows of the primary`;
  const extra = countOnlyIn(received, await published());
  return extra === 0 ? null : `the subscriber has ${extra} rows that the primary lacks`;
}

export const subscriber: Deployment = {
  ...threeReplicas,
  name: "subscriber",
  title: "Three nodes with PostgreSQL 17, a certificate and a logical subscriber",
  description:
    `\`${ROLE}\` is replicated as above. Its clients verify its certificate and name, at both addresses. ` +
    "After each repair, a logical subscriber must have exactly the rows of the primary.",
  victims: threeReplicas.victims.filter(({ name }) => VICTIMS.test(name)),
  async setUp(site) {
    const missing = installFromConda("postgresql", "17");
    if (missing !== false) throw new Error(`the deployment ${missing}`);
    await createRole(site, `--read-address ${READ_ADDRESS} Settings=wal_level=logical`, PROGRAMS);
    const { authority, options } = issueCertificate(site.shared);
    await site.muster(`postgresql set-certificate ${ROLE} ${options}`);
    site.authority = authority;
    // The subscriber runs as postgres.
    await sh(site.lab.client, `chmod o+x ${site.shared}`);
    await subscribe(site, authority);
  },
  afterRepair: whySubscriberDiffers,
  diagnosis: `tail -n 200 ${DATA}/log`,
};
