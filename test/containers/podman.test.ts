import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadinessView } from "../../src/model/roles/readiness.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { Site } from "../lab/support/site.ts";
import { shWith } from "../support/sh.ts";

const sh = shWith({ stopsAtError: true });
const NODES = ["n1", "n2", "n3"];

/** It runs as an ordinary user, notes each start in its volume, and serves that. It has no handler for SIGTERM. */
const ENTRY_POINT = `echo "$(busybox hostname) $(busybox cat /version) $DB_PASSWORD" >> /var/www/starts
exec busybox httpd -f -p "$PORT" -h /var/www`;

async function build(site: Site, image: string, version: number): Promise<void> {
  const changes = ["USER 1234", "VOLUME /var/www", "CMD /entry"].map((one) => `--change '${one}'`).join(" ");
  const script = `cd $(mktemp -d); chmod 755 .; mkdir bin; cp /bin/busybox bin; ln -s busybox bin/sh
    cat > entry; chmod 755 entry; echo ${version} > version; tar -c . | podman import --quiet ${changes} - ${image}`;
  await sh(site.cluster.host("n1"), script, { input: `#!/bin/sh\n${ENTRY_POINT}\n` });
}

/** @returns its address */
async function startRegistry({ cluster }: Site): Promise<string> {
  const address = `${cluster.host("n3").addresses[0]!.ipv4}:5000`;
  const storage = "{ filesystem: { rootdirectory: /tmp/images } }";
  const configuration = `{ version: 0.1, http: { addr: "${address}" }, storage: ${storage} }`;
  const serve = "cat > /tmp/registry.yml; systemd-run --unit registry docker-registry serve /tmp/registry.yml";
  await sh(cluster.host("n3"), serve, { input: configuration });
  const directory = "/etc/containers/registries.conf.d";
  for (const host of cluster.lab.hosts)
    await sh(host, `mount -t tmpfs lab ${directory}; cat > ${directory}/lab.conf`, {
      input: `[[registry]]\nlocation = "${address}"\ninsecure = true\n`,
    });
  return address;
}

test("a container is a role", (context) =>
  Site.with(3, async (site) => {
    const { cluster } = site;
    const muster = (line: string, ...more: string[]) => cluster.muster("n1", ...line.split(" "), ...more);
    const image = `${await startRegistry(site)}/app:1`;
    const address = cluster.host("n1").addresses[0]!.ipv4.replace(/\d+$/, "200");
    const starts = () => sh(cluster.host("n1"), `busybox wget -qO- http://${address}:8080/starts`);
    const resource = () => cluster.json<ResourceView>("n1", "resource", "show", "app container");
    const problems = async () =>
      (await cluster.api("n1").get<ReadinessView[]>("/v1/readiness")).flatMap((one) =>
        one.isChecked ? one.problems.map(({ text }) => `${one.node}: ${text}`) : [`${one.node}: not checked`],
      );
    const untilProblems = (pattern: RegExp) =>
      cluster.until(`readiness is ${pattern}`, async () => pattern.test((await problems()).join("\n")));
    const serverOn = (node: string) => sh(cluster.host(node), "pgrep --oldest --full '^busybox httpd' || :");
    const publish = async (version: number): Promise<void> => {
      await build(site, image, version);
      await sh(cluster.host("n1"), `podman push --quiet ${image}; podman rmi ${image}`);
    };
    // The hosts' /var/lib is an overlay, on which Podman cannot have its own.
    for (const host of cluster.lab.hosts)
      await sh(host, "mkdir -p /var/lib/containers; mount -t tmpfs lab /var/lib/containers");
    for (const host of cluster.lab.hosts) await site.disk("data").attach(host);
    await muster(`disk add data ${site.disk("data").id}`);
    await publish(1);
    // Each step needs the one before it.
    const step = (title: string, body: () => Promise<void>) => body().then(() => context.diagnostic(title));

    await step("it starts with its data on the role's disk, and in the role's control group", async () => {
      const options = `--image ${image} --disk data --address ${address} --port 8080 --preferred-owners ${NODES}`;
      assert.match(await muster(`role create app ${options} --dry-run`), /app/);
      await muster(`role create app ${options} Environment=DB_PASSWORD=hunter2`);
      assert.equal(await starts(), "n1 1 hunter2");
      assert.match(String((await resource()).privateProperties["Image"]), /\/app:1@sha256:[0-9a-f]{64}$/);
      assert.match(
        await sh(cluster.host("n1"), `cat /proc/${await serverOn("n1")}/cgroup`),
        /^0::.*muster-.*\.freezer$/m,
      );
      assert.doesNotMatch(await sh(cluster.host("n1"), "ps -eo args"), /hunter2/);
    });

    await step("the other nodes fetch the same digest, also after the tag has moved", async () => {
      await untilProblems(/^$/);
      await publish(2);
      await sh(cluster.host("n2"), "podman rmi --all; podman images --quiet | wc -l | grep -x 0");
      await sh(cluster.host("n3"), "systemctl kill --signal STOP registry");
      await cluster.try("n1", "node", "check", "n2");
      await untilProblems(/^n2: Image: this node is still fetching it$/);
      await sh(cluster.host("n3"), "systemctl kill --signal CONT registry");
      await untilProblems(/^$/);
      await muster("role move app --to n2");
      assert.deepEqual(await site.events("n1", "ResourceKilled"), []);
      assert.match(await starts(), /\nn2 1 hunter2$/);
      assert.equal(await sh(cluster.host("n1"), "podman ps --all --quiet"), "");
    });

    await step("a new image is used from the next start on", async () => {
      await muster(`role set-image app ${image}`);
      await untilProblems(/^$/);
      assert.match(await starts(), / 1 hunter2$/);
      await muster("role restart app");
      assert.match(await starts(), /\nn2 2 hunter2$/);
    });

    await step("it does not outlive its client, or the lease of its node", async () => {
      const before = await serverOn("n2");
      process.kill(cluster.host("n2").processId(/^podman run/)!, "SIGKILL");
      await cluster.until("it is restarted", async () => ![before, ""].includes(await serverOn("n2")));
      await sh(cluster.host("n2"), `test ! -e /proc/${before}`);
      await cluster.lab.cut("n2");
      await cluster.until("it is killed", async () => (await serverOn("n2")) === "");
      await cluster.until(
        "it is removed",
        async () => (await sh(cluster.host("n2"), "podman ps --all --quiet")) === "",
      );
      await cluster.lab.heal();
      await cluster.untilUp("n1", 3);
    });

    await step("what would take it out of the cluster's control is refused", async () => {
      for (const [pair, message] of [
        ["CommandLine=podman run -d %IMAGE%", /leave out -d/],
        ["CommandLine=podman run --cgroups=split %IMAGE%", /leave out --cgroups/],
        ["CommandLine=podman run --ulimit locks=5 %IMAGE%", /leave out locks/],
        [`Image=${image}`, /same digest/],
      ] as const)
        assert.match((await cluster.refused("n1", "resource", "set", "app container", pair)).message, message);
    });

    await step("a node that lacks an image of no registry is not ready, and names the command", async () => {
      await build(site, "localhost/own:1", 3);
      await muster("role set-image app own:1");
      await untilProblems(/n2: Image: this node lacks it.*podman save sha256:\w+ \| ssh/);
    });
  }));
