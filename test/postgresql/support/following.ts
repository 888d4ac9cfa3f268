import assert from "node:assert/strict";
import type { ReplicaSetView } from "../../../src/model/replicas/views.ts";
import { until } from "../../support/until.ts";
import { ROLE } from "./site.ts";
import type { Site } from "./site.ts";

/** Steps of a role that follows servers outside its cluster. */

export function replicasOf(site: Site): Promise<ReplicaSetView> {
  return site.cluster.api(site.asked).get(`/v1/groups/${ROLE}/replicas`);
}

/** Until every member streams, and has the row that the client has written last. */
export async function untilFollowing(site: Site): Promise<void> {
  const query = `select count(*) from ledger where id = ${site.writes.at(-1)!.number}`;
  let seen = "";
  const follows = async (): Promise<boolean> => {
    const { members } = await replicasOf(site);
    seen = members.map(({ node, activity, problem }) => `${node} ${activity} ${problem ?? ""}`).join("; ");
    if (!members.every(({ activity }) => activity === "following")) return false;
    const rows = await Promise.all(members.map(({ node }) => site.sql(node, query).catch(String)));
    return rows.every((one) => one === "1");
  };
  await until(() => `all members follow (${seen})`, follows, { everyMs: 300 });
}

/** Until the takeover that runs waits for this reason. */
export async function untilWaiting(site: Pick<Site, "cluster" | "asked">, reason: RegExp): Promise<void> {
  let seen = "";
  const waits = async (): Promise<boolean> =>
    reason.test((seen = JSON.stringify(await site.cluster.api(site.asked).get("/v1/operations"))));
  await until(() => `the takeover waits because of ${reason}: ${seen}`, waits, { everyMs: 100 });
}

export async function refuseLeftovers(site: Site, node: string, psql: string): Promise<void> {
  const names = `select rolname::text from pg_roles union all select slot_name from pg_replication_slots
    union all select evtname from pg_event_trigger union all select proname from pg_proc
    union all select unnest(setconfig) from pg_db_role_setting union all select name || setting from pg_settings`;
  await site.sh(node, `${psql} -c 'create database pristine template template0'`);
  for (const database of ["postgres", "template1", "pristine"])
    assert.equal(
      await site.sh(node, `${psql} -d ${database} -c "select * from (${names}) as one where rolname ~ 'muster'"`),
      "",
      database,
    );
}
