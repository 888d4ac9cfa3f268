import type { Failover } from "../../../src/model/failovers.ts";
import type { Desk } from "./errands.ts";

/** After the errands: a cluster that has one of everything, and then a bad day. */

/** The page of one object of each kind. */
export const OBJECTS = [
  "/roles/db",
  "/resources/db%20address",
  "/machines/desktop",
  "/nodes/n2",
  "/disks/data",
  "/volumes/machines",
  "/shares/projects?role=files",
  "/networks/Network%201",
  "/users/ada",
  "/alerts/pager",
  "/affinity-rules/apart",
  "/start-orders/databases",
  "/sites/Berlin",
];

export async function furnish({ site: { cluster } }: Desk): Promise<void> {
  const type = (line: string, host = "n1"): Promise<string> => cluster.muster(host, ...line.split(" "));
  for (const site of ["Berlin", "Hamburg"]) await type(`site create ${site} --type site`);
  for (const text of ["n1 --site Berlin", "n2 --site Berlin", "n3 --site Hamburg"]) await type(`node set ${text}`);
  for (const role of ["db", "files"]) await type(`role move ${role} --to n1`);
  await type("role move desktop --to n3");
  await type("role create web --address 10.77.0.100 --preferred-owners n2 -- /bin/sleep 9999");
  for (const role of ["mail", "dns", "print", "wiki"]) await type(`role create ${role} -- /bin/sleep 9999`);
  await type("affinity create apart --type different-node --roles mail,dns --soft");
  await type("start-order create databases --roles db");
  await type("alert add pager --to /bin/true");
  await type("nlb create --adapter eth0 --address 10.77.0.200/24 --mode multicast --no-rules");
  for (const host of ["n2", "n3"]) {
    const { token } = await cluster.json<{ readonly token: string }>("n1", "nlb", "token");
    await type(`nlb join ${token} --adapter eth0`, host);
  }
  for (const port of [80, 443]) await type(`nlb rule create --ports ${port} --protocol tcp`);
}

/** A role fails, and a node loses power. @returns the page of the failover */
export async function breakDown({ site: { cluster } }: Desk): Promise<string> {
  await cluster.muster("n1", "role", "create", "report", "--no-wait", "--", "/bin/false");
  await cluster.lab.powerOff("n2");
  await cluster.untilOnline("n1", "web", { notOn: "n2" });
  await cluster.until("report has failed", async () => (await cluster.group("n1", "report")).state === "Failed");
  const failovers = await cluster.api("n1").get<readonly Failover[]>("/v1/failovers", { query: { role: "web" } });
  return `/failovers/${failovers.findLast(({ kind }) => kind === "failover")!.id}/web`;
}
