import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResourceView } from "../../src/model/views.ts";
import { ContainerSite } from "../containers/support.ts";
import { sh } from "../support/sh.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { addPackages, writeFiles } from "./packages.ts";

/** Buildah makes an image of Redis as publishers do: with many layers, two platforms and an entry point. */

/** With the other four, the image has as many layers as Podman 4.3 can confine. */
const LAYERS = 23;
const BUILD_LIMIT_MS = 400_000;
/** It prepares the volume as root, and gives up root. Arguments that begin with a hyphen are for the server. */
const ENTRY_POINT = `#!/bin/sh -e
[ "\${1#-}" = "$1" ] || set -- redis-server "$@"
chown -R redis .
exec start-stop-daemon -S -c redis -x "$(which "$1")" -- --protected-mode no --save 3600 1000 "$2" "$3"`;
const CONTAINERFILE = `FROM scratch
COPY root /
RUN mkdir /data /removed && touch /removed/file && echo redis:x:999:999::/data:/bin/sh >> /etc/passwd
${Array.from({ length: LAYERS }, (_one, number) => `RUN echo ${number} >> /layers`).join("\n")}
RUN rm -r /removed
COPY --chmod=755 entry /entry
VOLUME /data
WORKDIR /data
EXPOSE 6379
ENTRYPOINT ["/entry"]
CMD ["redis-server", "--maxclients", "100"]`;

/** The first image of each list is for arm64, and has no program for this processor. */
const publishScript = (repository: string): string => `export BUILDAH_ISOLATION=chroot
  buildah build --quiet --layers --tag amd .
  deep=$(buildah from amd); buildah copy --quiet "$deep" entry /more; buildah commit --quiet --rm "$deep" deep
  other=$(buildah from --arch arm64 scratch); buildah copy --quiet "$other" entry /entry
  buildah config --arch arm64 --entrypoint '["/entry"]' "$other"; buildah commit --quiet --rm "$other" arm
  for image in arm deep; do buildah push --quiet "$image" "${repository}:$image"; done
  buildah manifest create list; buildah manifest add list arm; buildah manifest add list amd
  for format in oci v2s2; do
    buildah manifest push --quiet --all --format "$format" --digestfile "$format" list "docker://${repository}:$format"
  done
  buildah manifest rm list; buildah rmi --all --force`;

async function prepare(lab: ContainerSite): Promise<void> {
  const builder = lab.site.cluster.host("n3");
  await addPackages([builder], "buildah");
  await writeFiles(builder, { "/run/image/Containerfile": CONTAINERFILE, "/run/image/entry": ENTRY_POINT });
  await lab.sh(
    "n3",
    `cd /run/image; mkdir -p root/bin root/etc; cp /bin/busybox /usr/bin/redis-server root/bin
    for name in $(busybox --list); do [ -e "root/bin/$name" ] || ln -s busybox "root/bin/$name"; done
    ldd /usr/bin/redis-server | grep -o '/[^ ]*' | xargs cp --parents -t root
    echo root:x:0:0::/:/bin/sh > root/etc/passwd`,
  );
  await sh(builder, `cd /run/image; ${publishScript(`${lab.registry}/redis`)}`, {
    stopsAtError: true,
    limitMs: BUILD_LIMIT_MS,
  });
}

test("an image as a publisher makes it", { skip: CANNOT }, (t) =>
  ContainerSite.with(t, ["data", "more"], async (lab) => {
    const redis = (line: string) => lab.sh("client", `redis-cli -h ${lab.address(200)} ${line}`);
    const pinned = async () =>
      (await lab.site.cluster.json<ResourceView>("n1", "resource", "show", "cache container")).privateProperties;
    await prepare(lab);
    const digestOf = (format: string) => lab.sh("n3", `cat /run/image/${format}`);

    await t.test("its entry point gets the arguments, and its layers are applied in order", async () => {
      const place = `--disk data --address ${lab.address(200)} --port 6379 --preferred-owners n1,n2`;
      await lab.muster(`role create cache --image ${lab.registry}/redis:oci ${place} -- --maxclients 77`);
      assert.equal(await redis("config get maxclients"), "maxclients\n77");
      const script = "wc -l < /layers; tail -1 /layers; ls -d /removed 2>&1; stat -c %u /data";
      const seen = await lab.sh("n1", `muster role shell cache -- sh -c '${script}'`);
      assert.match(seen, RegExp(`^${LAYERS}\n${LAYERS - 1}\n.*No such file.*\n999$`));
    });

    await t.test("the role has the digest of the list, so that a node of another platform finds its own", async () => {
      assert.equal((await pinned())["Image"], `${lab.registry}/redis:oci@${await digestOf("oci")}`);
    });

    await t.test("the server gets the signal to stop, saves, and finds its data on the next node", async () => {
      await redis("set key value");
      await lab.muster("role move cache");
      assert.equal(await redis("get key"), "value");
      assert.deepEqual(await lab.site.events("n1", "ResourceKilled"), []);
    });

    await t.test("a list in Docker's format replaces it", async () => {
      await lab.muster(`role set-image cache ${lab.registry}/redis:v2s2`);
      await lab.muster("role restart cache");
      assert.equal(await redis("get key"), "value");
    });

    await t.test("a digest that is given is stored, although the node had the image under another one", async () => {
      const image = `${lab.registry}/redis:v2s2@${await digestOf("v2s2")}`;
      await lab.muster(`role set-image cache ${image}`);
      assert.equal((await pinned())["Image"], image);
    });

    await t.test(
      "an image with one more layer runs, or is refused with a command that makes one that does",
      async () => {
        const create = (image: string) => `role create deep --image ${image} --disk more -- --maxclients 5`;
        const deep = `${lab.registry}/redis:deep`;
        const output = await lab.output(create(deep));
        if (/ 4\.3\./.test(await lab.sh("n1", "podman --version"))) {
          const [, squash] = /it has 28 layers.*(echo FROM .* -)/.exec(output) ?? assert.fail(output);
          await lab.sh("n1", `${squash!.replace("NAME", `${deep}-flat`)}; podman push --quiet ${deep}-flat`);
          await lab.muster(create(`${deep}-flat`));
        }
        await lab.site.cluster.untilOnline("n1", "deep");
      },
    );

    await t.test("an image for another processor is refused before it replaces one that runs", async () => {
      const before = await pinned();
      const refuses = async (image: string) =>
        assert.match(await lab.output(`role set-image cache ${image}`), /it is for arm64.*\[\d+\]$/s);
      const arm = `${lab.registry}/redis:arm`;
      await refuses(arm);
      // The node has it now, so nothing is fetched for its digest.
      await refuses(`${arm}@${await lab.sh("n1", `podman image inspect --format '{{.Digest}}' ${arm}`)}`);
      assert.deepEqual(await pinned(), before);
    });
  }),
);
