import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { test } from "node:test";
import type { QuorumView } from "../../src/model/views.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { installUnit } from "../lab/support/units.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import type { Visitor } from "./support/browser.ts";
import { withDesk } from "./support/desk.ts";
import type { Visit } from "./support/desk.ts";

/** What only machines can show: a real browser, over TLS, at a lab cluster that is built up from its pages. */

const N1 = "https://10.77.0.1:3343";
const OWN = "10.77.0.100";

interface Seat {
  readonly cluster: LabCluster;
  readonly root: Visitor;
  readonly visit: Visit;
}

test("the console of a cluster of machines", (context) =>
  withLab({ hosts: 2, hasSystemd: true, logs: ["/var/lib/muster/nodes/*/service.log"] }, (lab) =>
    withDesk(lab, async (visit) => {
      for (const host of lab.hosts) installUnit(host);
      const cluster = new LabCluster(lab);
      await cluster.muster("n1", "cluster", "create", "lab", "--address", `${OWN}/24`);
      const root = await visit(await linkOf(cluster));
      root.page.setDefaultTimeout(PATIENCE_MS);
      await root.reads("1 of 1 nodes up");
      const seat = { cluster, root, visit };
      await context.test("a machine joins with the command that the page shows", () => joins(seat));
      await context.test(
        "a witness with the wrong fingerprint is reported as failed; with the right one it votes",
        () => witness(seat),
      );
      await context.test("a user's certificate logs in, with that user's rights", () => certificate(seat));
      await context.test("a role is made from the template of a service", () => fromTemplate(seat));
      await context.test("a move that takes long is cancelled", () => cancelled(seat));
      await context.test("a port rule is made, and a host drained", () => balancing(seat));
      await context.test("at the cluster's address, the page outlives the machine that served it", () =>
        outlives(seat),
      );
      await context.test("the lost machine is declared off and removed, and so is the witness", () => shrinks(seat));
      assert.deepEqual(root.complaints, []);
    }),
  ));

async function linkOf(cluster: LabCluster): Promise<string> {
  return ((await cluster.api("n1").send("POST", "/v1/session/link")) as { readonly url: string }).url;
}

function shownLine({ page }: Visitor, start: string): Promise<string> {
  return page.locator("code", { hasText: start }).innerText();
}

async function joins({ cluster, root }: Seat): Promise<void> {
  await root.errand(async () => {
    await root.navigate("Nodes");
    await root.click("button", "Add node");
    await root.confirm("Add node", "muster node token", { staysOpen: true });
  });
  const line = await shownLine(root, "muster node join");
  await root.accessible();
  const { code, stderr } = await cluster.host("n2").run(["sh", "-c", line], { timeoutMs: PATIENCE_MS });
  assert.equal(code, 0, stderr);
  await root.click("button", "Close");
  await root.page.getByRole("row", { name: /n2 Up/ }).waitFor();
}

async function witness({ cluster, root }: Seat): Promise<void> {
  await root.navigate("Quorum");
  await root.click("button", "Add a witness");
  await root.reads("muster witness serve");
  const daemon = cluster.lab.client.spawn(["sh", "-c", "muster witness serve --directory /run/witness"]);
  const printed = String(await once(daemon.stdout!, "data"));
  await root.page.getByLabel("Address", { exact: true }).fill(`10.77.0.250:${/Address=\S+:(\d+)/.exec(printed)![1]}`);
  const fingerprint = root.page.getByLabel("Fingerprint", { exact: true });
  await fingerprint.fill("0".repeat(64));
  await root.confirm("Set witness", "muster witness set daemon");
  await root.reads("This witness is not working.");
  await root.accessible();
  await root.choose("Set witness");
  await fingerprint.fill(/Fingerprint=(\S+)/.exec(printed)![1]!);
  await root.field("AdmissionCode").fill(/AdmissionCode=(\S+)/.exec(printed)![1]!);
  await root.confirm("Set witness", "muster witness set daemon");
  await root.page.getByRole("alert").waitFor({ state: "hidden" });
  await root.reads("3 of 3 votes present, 2 needed.");
  assert.equal((await cluster.api("n2").get<QuorumView>("/v1/quorum")).witness?.state, "Online");
}

async function certificate({ cluster, visit }: Seat): Promise<void> {
  const openssl = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -keyout - -subj /CN=ada";
  const both = Buffer.from((await cluster.lab.client.run(openssl.split(" "))).stdout);
  const ada = await visit(`${N1}/nodes/n2`, { clientCertificates: [{ origin: N1, cert: both, key: both }] });
  await ada.reads("Your token");
  const { fingerprint256 } = new X509Certificate(both);
  await cluster.muster("n1", "user", "create", "ada", "--access", "read", "--certificate", fingerprint256);
  await ada.page.reload();
  await ada.click("button", "User ada");
  await ada.reads("Read access, by certificate");
  await ada.reads("Roles on this node");
  assert.equal(await ada.page.getByRole("button", { name: /^Drain|Log out/ }).count(), 0);
  await ada.page.context().close();
}

async function fromTemplate({ cluster, root }: Seat): Promise<void> {
  await root.goto("/roles");
  await root.choose("Create role");
  await root.enter({ Name: "web", Service: "nginx" });
  await root.confirm("Create role", "muster role create web --unit nginx");
  await root.seesState("Online");
  const { ownerNode } = await cluster.untilOnline("n1", "web");
  assert.equal((await cluster.host(ownerNode!).run(["systemctl", "is-active", "nginx"])).code, 0);
}

async function cancelled({ cluster, root }: Seat): Promise<void> {
  const program = "trap '' TERM; until rm /run/may-end 2>/dev/null; do sleep 0.2; done";
  await cluster.muster("n1", "role", "create", "slow", "--", "sh", "-c", program);
  const { ownerNode, resources } = await cluster.untilOnline("n1", "slow");
  await cluster.muster("n1", "resource", "set", resources[0]!, "StopTimeout=120s");
  await root.goto("/roles/slow");
  await root.act("role", "slow", "Move");
  await root.act("role", "slow", "Cancel move", "cancel");
  await cluster.host(ownerNode!).run(["touch", "/run/may-end"]);
  await cluster.untilOnline("n1", "slow", { on: ownerNode! });
}

async function balancing({ cluster, root }: Seat): Promise<void> {
  const shared = ["--address", "10.77.0.200/24", "--mode", "multicast", "--no-rules"];
  await cluster.muster("n1", "nlb", "create", "--adapter", "eth0", ...shared);
  const onHost = async (label: string): Promise<void> => {
    await root.choose(label, "table[aria-label=Hosts] .actions");
    await root.confirm(label, `muster nlb host ${label.toLowerCase()} n1`);
  };
  // The sidebar lists this page only if the node balanced load when the console was opened.
  await root.page.reload();
  await root.navigate("Load balancing");
  await root.choose("Create port rule");
  await root.enter({ Ports: "8443", Protocol: "tcp" });
  await root.confirm("Create port rule", "muster nlb rule create --ports 8443 --protocol tcp");
  await root.page.getByRole("heading", { name: /8443/ }).waitFor();
  await root.accessible();
  await root.choose("Edit", ".rule .actions");
  await root.enter({ Affinity: "none" });
  await root.confirm("Save", "--affinity none");
  await root.reads("by connection");
  await root.choose("Add address");
  await root.enter({ Address: "10.77.0.201" });
  await root.confirm("Add address", "muster nlb address add 10.77.0.201");
  await root.page.getByRole("cell", { name: "10.77.0.201", exact: true }).waitFor();
  for (const label of ["Drain", "Suspend", "Resume", "Start"]) await onHost(label);
  await root.reads("Serving (default host)");
}

async function outlives({ cluster, root }: Seat): Promise<void> {
  const { ownerNode } = await cluster.untilOnline("n1", encodeURIComponent("Cluster Group"));
  const link = new URL(await linkOf(cluster));
  link.hostname = OWN;
  await root.page.goto(link.href);
  await root.reads("2 of 2 nodes up");
  await cluster.lab.powerOff(ownerNode!);
  await root.reads(`${ownerNode} is not responding.`);
  await root.reads("1 of 2 nodes up");
  assert.equal(new URL(root.page.url()).hostname, OWN);
}

async function shrinks({ cluster, root }: Seat): Promise<void> {
  const named = (isOn: boolean): string => cluster.lab.hosts.find((host) => host.isOn === isOn)!.name;
  const [left, lost] = [named(true), named(false)];
  for (const verb of ["hold", "release"]) await cluster.muster(left, "cluster", verb);
  await root.goto(`/nodes/${lost}`);
  await root.act("node", lost, "Declare off", "declare-off");
  await root.choose("Remove");
  await root.field("Force").check();
  await root.field("Keep keys").check();
  await root.confirm("Remove", `muster node remove ${lost} --force --keep-keys`);
  await root.goto("/");
  await root.reads("1 of 1 nodes up");
  await root.goto("/quorum");
  await root.choose("Remove witness");
  await root.confirm("Remove witness", "muster witness remove");
  await cluster.until(
    "there is no witness",
    async () => (await cluster.api(left).get<QuorumView>("/v1/quorum")).witness === null,
  );
}
