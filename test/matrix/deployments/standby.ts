import { POSTGRESQL_PORT, runtimeDirectory } from "../../../src/model/replicas/postgresql.ts";
import type { StandbyView } from "../../../src/model/standby/pairing.ts";
import { ADDRESS, PROGRAMS } from "../../postgresql/support/site.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import type { Deployment, Site } from "../site.ts";
import { cable, node } from "../victims.ts";
import { ofBackup } from "./backup.ts";
import { COMMON, createRole, WRITING } from "./postgresql.ts";

/** A site whose standby is the host `storage`. Both matrices use it. */

const FAR = "storage";
const SILENT = /has not answered/;

export async function pairStandby(site: Site): Promise<void> {
  await site.cluster.muster(FAR, "cluster", "create", "far");
  const { token } = (await site.ask<{ token: string }>("/standby-tokens", {}))!;
  await site.cluster.muster(FAR, "standby", "pair", token);
}

/** @returns null when the standby has reported these roles as ready */
export async function whyStandbyLags(site: Site, roles: readonly string[]): Promise<string | null> {
  let view: StandbyView | null = null;
  const isReady = async (): Promise<boolean> => {
    view = await site.ask<StandbyView>("/standby");
    const ready = view?.roles.filter(({ isCurrent }) => isCurrent);
    return view?.problems.length === 0 && roles.every((name) => ready!.some(({ role }) => role === name));
  };
  return until("the standby is ready", isReady, { everyMs: ASK_MS }).then(
    () => null,
    () => `the standby is not ready: ${JSON.stringify(view)}`,
  );
}

/** The clients write on, so it must get a row that the primary has now. */
async function whyRowIsMissing(site: Site): Promise<string | null> {
  const psql = `${PROGRAMS}/psql -XAt -U postgres`;
  const newest = await sh(site.lab.client, `${psql} -h ${ADDRESS} -c 'select max(id) from ledger'`);
  const local = `cd /; runuser -u postgres -- ${psql} -h ${runtimeDirectory(POSTGRESQL_PORT)}/socket`;
  const query = `${local} -c 'select count(*) from ledger where id = ${newest.trim()}'`;
  const hasRow = async (): Promise<boolean> => Number(await sh(site.lab.host(FAR), query)) === 1;
  return until("the row arrives", hasRow, { everyMs: ASK_MS, ignoresErrors: true }).then(
    () => null,
    () => `the standby lacks the row ${newest}`,
  );
}

export const standby: Deployment = {
  ...COMMON,
  name: "standby",
  title: "Three nodes with replicated PostgreSQL, and a standby",
  description: "A cluster of one node is the standby. After each repair it must be ready, and get the primary's rows.",
  lab: { hosts: ["n1", "n2", "n3", FAR] },
  needs: [...COMMON.needs, "restic"],
  workloads: [WRITING],
  victims: [
    node("owner"),
    cable("owner", 0),
    {
      ...ofBackup(node(FAR), "far", "The standby"),
      cause: SILENT,
      states: { "power-off": SILENT, pause: SILENT },
      areStatesRisks: true,
    },
  ],
  async prepare(host, site) {
    await COMMON.prepare(host, site);
    // Before the set-up it is no node, and refuses.
    if (host.name === FAR) await site.cluster.try(FAR, "node", "start");
  },
  async setUp(site) {
    await createRole(site);
    await sh(site.lab.client, `echo secret > ${site.shared}/password`);
    await site.muster(`backup target add nas ${site.shared}/backups --password-file ${site.shared}/password`);
    await pairStandby(site);
  },
  afterRepair: async (site) => (await whyStandbyLags(site, [WRITING.role])) ?? whyRowIsMissing(site),
};
