import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResourceView } from "../../src/model/views.ts";
import { ContainerSite } from "./support.ts";

/** Images and compose files mean here what they mean to Docker. */

const SECOND = 1_000_000_000;
const CHECK = { Test: ["CMD", "test", "-e", "/entry"], Timeout: 120 * SECOND, StartPeriod: 900 * SECOND, Retries: 10 };

/** Adds a health check to an image, and gives it an OCI manifest, as BuildKit does. Podman's own tools cannot. */
const WITH_CHECK = `import hashlib, json, sys
def load(digest): return json.load(open("/run/oci/blobs/sha256/" + digest[7:]))
def store(descriptor, value):
    data = json.dumps(value).encode(); digest = hashlib.sha256(data).hexdigest()
    open("/run/oci/blobs/sha256/" + digest, "wb").write(data)
    descriptor.update(digest="sha256:" + digest, size=len(data))
index = json.load(open("/run/oci/index.json")); manifest = load(index["manifests"][0]["digest"])
config = load(manifest["config"]["digest"]); config["config"]["Healthcheck"] = json.loads('${JSON.stringify(CHECK)}')
store(manifest["config"], config); store(index["manifests"][0], manifest)
json.dump(index, open("/run/oci/index.json", "w"))`;

async function publishWithCheck(lab: ContainerSite, name: string): Promise<string> {
  const image = `${lab.registry}/${name}`;
  await lab.build("localhost/plain", "exec sleep 100000");
  await lab.sh(
    "n1",
    "podman push --quiet localhost/plain oci:/run/oci; podman rmi localhost/plain; python3",
    WITH_CHECK,
  );
  await lab.sh("n1", `id=$(podman pull --quiet oci:/run/oci); podman push --quiet $id ${image}; podman rmi $id`);
  return image;
}

test("a compose file and its images", (context) =>
  ContainerSite.with(context, ["data"], async (lab) => {
    const plain = await lab.publish("plain:1", "exec sleep 100000");
    const create = async (role: string, services: object, options = ""): Promise<string> => {
      await lab.sh(
        "n1",
        "mkdir -p /run/app; cat > /run/app/c.yaml",
        JSON.stringify({ services, volumes: { site: {} } }),
      );
      return lab.output(`role create ${role} --compose /run/app/c.yaml --preferred-owners n1 ${options}`);
    };
    const awaiting = { image: plain, init: true, depends_on: { db: { condition: "service_healthy" } } };

    await context.test("an OCI image has its check, with the times that the file leaves out", async () => {
      const db = { image: await publishWithCheck(lab, "db:1"), init: true, healthcheck: { interval: "20s" } };
      assert.match(await create("checked", { db, web: awaiting }), /is online/);
      const shown = await lab.site.cluster.json<ResourceView>("n1", "resource", "show", "checked container db");
      const { HealthCheckCommand, HealthCheckTimeout, HealthCheckDelay } = shown.privateProperties;
      assert.deepEqual(
        [HealthCheckCommand, HealthCheckTimeout, HealthCheckDelay, shown.properties["HealthCheckThreshold"]],
        ["test -e /entry", 125_000, 1_100_000, 10],
      );
    });

    await context.test("a service that is awaited as healthy needs a check", async () => {
      assert.match(await create("blind", { db: { image: plain }, web: awaiting }), /db.* has no health check/s);
    });

    await context.test("a shared volume gets the files of the first image that has some", async () => {
      const image = await lab.publish("site:1", "exec sleep 100000", [], "mkdir site; echo page > site/index");
      const common = { init: true, volumes: ["site:/site"] };
      const services = { proxy: { ...common, image: plain }, app: { ...common, image, depends_on: ["proxy"] } };
      assert.match(await create("shared", services, "--disk data"), /is online/);
      assert.equal(await lab.inside("n1", "proxy", "cat /site/index"), "page");
    });

    await context.test("a missing working directory is created", async () => {
      const command = "sh -c 'pwd > /where; exec sleep 100000'";
      assert.match(
        await create("placed", { work: { image: plain, init: true, working_dir: "/a/b", command } }),
        /is online/,
      );
      assert.equal(await lab.inside("n1", "work", "cat /where; stat -c %u /a/b"), "/a/b\n0");
    });

    await context.test("memory belongs to the user that tmpfs names", async () => {
      const memory = { image: plain, init: true, user: "1009:1009", tmpfs: ["/m:mode=755,uid=1009,gid=1009"] };
      assert.match(await create("owned", { memory }), /is online/);
      assert.equal(await lab.inside("n1", "memory", "stat -c '%u %g %a' /m"), "1009 1009 755");
    });
  }));
