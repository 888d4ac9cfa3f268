import assert from "node:assert/strict";
import { test } from "node:test";
import { LAB_DOMAIN } from "../../src/lab/domain.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { LabDomain } from "../lab/support/domain.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { sh } from "../support/sh.ts";
import type { Visitor } from "./support/browser.ts";
import { withDesk } from "./support/desk.ts";

/** Users of the joined domain log in at the cluster's address, in a real browser. The controller is a real Samba. */

const OWN = "10.77.0.100";
const BOUND_MS = 300_000;
const { password } = LAB_DOMAIN;

test("logins from the Active Directory of the cluster", (context) =>
  withLab({ hosts: 3, hasDomain: true, logs: ["/var/lib/muster/nodes/*/service.log"] }, (lab) =>
    withDesk(lab, async (visit) => {
      const [cluster, domain, n1] = [new LabCluster(lab), new LabDomain(lab), lab.host("n1")];
      await cluster.muster("n1", "cluster", "create", "lab", "--address", `${OWN}/24`);
      for (const name of ["n2", "n3"]) await cluster.join("n1", name);
      await sh(n1, `echo ${password} | muster cluster join-domain lab.test --name clus --password-file -`);
      const steps = ["group add outer", "group addmembers outer staff", `user create carol ${password}`];
      for (const step of [...steps, "group addmembers staff carol"]) await domain.tool(step);
      const logIn = async (name: string, typed: string = password): Promise<Visitor> => {
        const user = await visit("about:blank");
        user.page.setDefaultTimeout(PATIENCE_MS);
        await user.page.goto(`https://${OWN}:3343`);
        await user.enter({ Name: name, Password: typed });
        await user.click("button", "Log in");
        return user;
      };
      const hasAccess = async (user: Visitor, name: string, access: string): Promise<void> => {
        await user.click("button", `User ${name}@lab`);
        await user.reads(`${access} access`);
        await user.page.keyboard.press("Escape");
      };

      await context.test("the controller's certificate must be trusted", async () => {
        await cluster.muster("n1", "realm", "add", "lab", "--type", "domain");
        assert.match((await cluster.refused("n1", "realm", "test", "lab")).message, /n1, n2, n3: .*unknown authority/);
        const authority = await sh(lab.host("dc"), "cat /var/lib/samba-dc/private/tls/ca.pem");
        await sh(n1, `echo '${authority}' | muster realm set lab --authority-file -`);
        await sh(n1, "muster user create admins --access full --realm lab --members-of outer");
        await sh(n1, "muster user create all --access read --realm lab --members-of 'Domain Users'");
        assert.match(await sh(n1, "muster realm test lab --account alice 2>&1"), /alice gets full access/);
      });

      const [alice, bob, carol] = [await logIn("LAB\\alice"), await logIn("bob@lab.test"), await logIn("carol")];
      await context.test("nested and primary groups give rights; an empty or wrong password does not", async () => {
        await hasAccess(alice, "alice", "Full");
        await hasAccess(bob, "bob", "Read");
        await hasAccess(carol, "carol", "Full");
        const wrong = await logIn("alice", "wrong");
        await wrong.reads("the name or the password is wrong");
        const body = JSON.stringify(JSON.stringify({ realm: "lab", name: "alice", password: "" }));
        const headers = `{ "muster-console": "1", "content-type": "application/json" }`;
        const post = `fetch("/v1/login", { method: "POST", headers: ${headers}, body: ${body} })`;
        assert.equal(await wrong.page.evaluate(`${post}.then(({ status }) => status)`), 401);
        await wrong.page.context().close();
      });

      await context.test("sessions and logins continue when the address fails over", async () => {
        await cluster.muster("n1", "cluster", "change-domain-password");
        const { ownerNode } = await cluster.untilOnline("n1", encodeURIComponent("Cluster Group"));
        await lab.powerOff(ownerNode!);
        await alice.reads("2 of 3 nodes up");
        await hasAccess(await logIn("alice"), "alice", "Full");
      });

      await context.test("a disabled user is logged out, and one who left a group loses its rights", async () => {
        await domain.tool("user disable bob");
        await domain.tool("group removemembers staff carol");
        await bob.page.getByRole("button", { name: "Log in" }).waitFor({ timeout: BOUND_MS });
        await carol.click("button", "User carol@lab");
        await carol.page.getByText("Read access").waitFor({ timeout: BOUND_MS });
        await hasAccess(alice, "alice", "Full");
      });
    }),
  ));
