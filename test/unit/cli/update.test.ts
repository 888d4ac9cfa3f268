import assert from "node:assert/strict";
import { after, test } from "node:test";
import { reportCsv, reportText, statusText } from "../../../src/cli/update-text.ts";
import { Updating } from "../core/updating.ts";
import { openInProcess } from "./in-process.ts";

const { muster, close } = await openInProcess();
after(close);

test("options are stored and shown, and a run is started, refused twice and stopped", async () => {
  assert.match(await muster("update status"), /no update run[^]*There is no schedule/);
  assert.match(await muster("update report"), /There has been no update run/);
  assert.match(await muster("update set StopAftr=2h"), /StopAfter/);
  await muster("update set StopAfter=2h Reboot=never 'Schedule=0 3 * * TUE#3'");
  assert.match(
    await muster("update show"),
    /MaxFailedNodes +auto[^]*Reboot +never[^]*StopAfter +2h[^]*The next scheduled run starts at/,
  );
  assert.match(await muster("update run --no-wait NodeOrder=n2"), /Update run 1 .* is running[^]*n1 +Scanning/);
  assert.match(await muster("update scan"), /1 is in progress/);
  assert.match(await muster("status"), /Update run 1 is in progress/);
  assert.match(await muster("operation list"), /Update the nodes +0 %/);
  assert.match(await muster("update stop"), /will not begin to update another node/);
  assert.match(await muster("update status"), /is stopping. An administrator stopped it/);
  assert.match(await muster("update report 7"), /There is no update run '7'/);
});

test("a preview, a run in progress and a report show what happens to each node", () => {
  const cluster = new Updating();
  const preview = reportText(cluster.start({}, "update.scan").finish());
  assert.match(
    preview,
    /node1: Scanned: 1 update\.\n {2}Would install:\n {4}linux 1 -> 2\n {2}Would restart: the machine/,
  );
  assert.match(preview, /Meanwhile: role1 on node[23]/);
  cluster.onTask = (node, { kind }) =>
    node === 3 && kind === "download" ? { error: 'No "space", sorry.' } : undefined;
  assert.match(statusText(cluster.start().untilPhase(1, "Restarting").run), /node1 +Restarting +a newer kernel/);
  const run = cluster.finish();
  assert.match(reportText(run), /node1: Succeeded: 1 update installed, rebooted/);
  assert.match(reportCsv(run), /^2,node1,Succeeded,,linux,1,2,installed\r$/m);
  assert.match(reportCsv(run), /^2,node3,Failed,"No ""space"", sorry.",linux,1,2,pending\r$/m);
});
