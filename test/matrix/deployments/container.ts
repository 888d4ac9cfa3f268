import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { ledger, ledgerCommand, ledgerOptions, ledgerPattern, PROGRAM } from "../ledger.ts";
import type { Deployment, Site } from "../site.ts";
import { cable, clusterDaemons, monitor, node, program } from "../victims.ts";

const APP = ledger("app", "10.77.0.61", 5_000);
export const IMAGE = "localhost/ledger:1";
const RESOURCE = `${APP.role} container`;

/** Python with its libraries, and the program. The nodes load it from a file, as they would without a registry. */
export async function buildImage({ lab, shared }: Site): Promise<void> {
  const libraries = "$(ldd /usr/bin/python3 | grep -o '/[^ ]*')";
  const files = `/usr/bin/python3 /usr/lib/python3.*/ ${libraries} ${PROGRAM}`;
  const archive = `tar --create --dereference --exclude='config-*' --ignore-failed-read ${files} 2> /dev/null`;
  await sh(
    lab.host("n1"),
    `${archive} | podman import --quiet - ${IMAGE}; podman save --output ${shared}/image.tar ${IMAGE}`,
  );
}

export const container: Deployment = {
  name: "container",
  title: "Three nodes with a container",
  description:
    `\`${APP.role}\` runs a locally built image with Podman. Its data is in a directory that all nodes share and ` +
    "that has no fence, so only freezing and killing keep two copies apart.",
  lab: { hosts: 3 },
  needs: [...HOST_PROGRAMS, "python3", "podman"],
  workloads: [APP],
  victims: [
    node("owner"),
    cable("owner", 0),
    ...clusterDaemons("owner"),
    monitor("owner"),
    program("program", ledgerPattern(APP), RESOURCE),
    program("podman", /^podman run/, RESOURCE),
    program("conmon", /^\S*conmon /, RESOURCE),
  ],
  // The hosts' /var/lib is an overlay, on which Podman cannot have its own.
  prepare: (host) =>
    sh(
      host,
      "mkdir -p /var/lib/containers /var/lib/muster/containers; " +
        "mount --bind /var/lib/muster/containers /var/lib/containers",
    ),
  async setUp(site) {
    const { shared } = site;
    await buildImage(site);
    for (const name of site.nodes.slice(1))
      await sh(site.lab.host(name), `podman load --quiet --input ${shared}/image.tar`);
    mkdirSync(join(shared, "data"));
    // The program names its heartbeats after its host.
    const program = ledgerCommand(site, APP, join(shared, "data"));
    const line = `podman run --init --uts=host --volume ${shared}:${shared} %IMAGE% ${program}`;
    await site.muster(`role create ${ledgerOptions(APP)} --image ${IMAGE} 'CommandLine=${line}'`);
  },
};
