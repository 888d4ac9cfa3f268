import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { checkSafety } from "../support/safety.ts";
import { LabCluster } from "./support/cluster.ts";
import { UnitCopies, installUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];
const HERE = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const INSIDE_LIMIT_MS = 300_000;

describe("services of systemd as roles", () => {
  test("nginx moves, is killed, and fails over when its host loses power; it never runs twice", async () => {
    await withLab({ hosts: 3, hasSystemd: true, logs: LOGS }, async (lab) => {
      for (const host of lab.hosts) installUnit(host);
      const cluster = await LabCluster.create(lab);
      const type = ["--type", "Generic Service"];
      const settings = ["ServiceName=nginx", "HealthCheckUrl=http://127.0.0.1/"];
      await cluster.muster("n1", "role", "create", "web");
      await cluster.muster("n1", "resource", "create", "server", "--role", "web", ...type, ...settings);
      const copies = new UnitCopies(lab, "nginx");
      try {
        await cluster.muster("n1", "role", "start", "web");
        const first = (await cluster.untilOnline("n1", "web")).ownerNode!;
        assert.deepEqual(copies.now(), [first]);
        const second = lab.hosts.find(({ name }) => name !== first)!.name;
        await cluster.muster("n1", "role", "move", "web", "--to", second);
        const moved = await cluster.untilOnline("n1", "web", { on: second });
        assert.deepEqual(copies.now(), [second]);

        // As an upgrade of its package may do it.
        await lab.host(first).run(["systemctl", "enable", "nginx"]);

        lab.host(second).kill("nginx: master", "SIGKILL");
        await cluster.until("nginx is started again", async () => {
          const { state, generation } = await cluster.group("n1", "web");
          return state === "Online" && generation >= moved.generation && copies.now().length === 1;
        });

        // systemd kills what is left of the Cluster Service, the guard of its monitor, too.
        const owner = (await cluster.untilOnline("n1", "web")).ownerNode!;
        const watcher = lab.hosts.find(({ name }) => name !== owner)!.name;
        lab.host(owner).kill("service run", "SIGKILL");
        const { ownerNode: third } = await cluster.untilOnline(watcher, "web", { notOn: owner });
        assert.deepEqual(copies.now(), [third]);
        await cluster.untilUp(watcher, 3);
        await cluster.until("it is known that nginx would start with a machine", async () =>
          ((await cluster.view(watcher))?.health.broken ?? []).some(({ text }) =>
            text.includes(`On ${first}, nginx.service starts with the machine`),
          ),
        );
        const plan = await cluster.muster(watcher, "status", "--fix", "--dry-run");
        // The lot may have brought the role back there: then it must not be stopped.
        assert.match(plan, new RegExp(`${first} +systemctl disable ${third === first ? "" : "--now "}nginx\\.service`));
        assert.deepEqual(copies.now(), [third]);
        await cluster.muster(watcher, "status", "--fix");
        assert.match((await lab.host(first).run(["systemctl", "is-enabled", "nginx"])).stdout, /disabled/);
        assert.match(await cluster.muster(watcher, "status", "--fix"), /Nothing to fix/);
        assert.deepEqual(copies.now(), [third], "what the cluster runs goes on");

        await lab.powerOff(third!);
        const last = lab.hosts.find(({ name }) => name !== third)!.name;
        const { ownerNode: fourth } = await cluster.untilOnline(last, "web", { notOn: third! });
        assert.deepEqual(copies.now(), [fourth]);
        checkSafety("two owners", () => assert.equal(copies.most, 1, "never two copies"));
      } finally {
        copies.stop();
      }
    });
  });

  test("what systemd does in its own way", async () => {
    await withLab({ hosts: 1, hasSystemd: true }, async (lab) => {
      const args = ["--disable-warning=ExperimentalWarning", "--test", HERE("inside/generic-service.ts")];
      const { code, stdout } = await lab.hosts[0]!.run([process.execPath, ...args], { timeoutMs: INSIDE_LIMIT_MS });
      assert.equal(code, 0, stdout);
    });
  });
});
