import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import { installUnit } from "../../lab/support/units.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { ledger, ledgerCommand, ledgerPattern, PROGRAM } from "../ledger.ts";
import type { Deployment, Site } from "../site.ts";
import { cable, clusterDaemons, monitor, node, program } from "../victims.ts";

const APP = ledger("app", "10.77.0.61", 5_000);
export const IMAGE = "localhost/ledger:1";
const PROXY = PROGRAM.replace(/ledger\.py$/, "proxy.py");
const RESOURCE = `${APP.role} container`;

/** Python with its libraries, and the program. The nodes load it from a file, as they would without a registry. */
export async function buildImage({ lab, shared }: Site): Promise<void> {
  const libraries = "$(ldd /usr/bin/python3 | grep -o '/[^ ]*')";
  const files = `/usr/bin/python3 /usr/lib/python3.*/ ${libraries} ${PROGRAM} ${PROXY}`;
  const archive = `tar --create --dereference --exclude='config-*' --ignore-failed-read ${files} 2> /dev/null`;
  await sh(
    lab.host("n1"),
    `${archive} | podman import --quiet - ${IMAGE}; podman save --output ${shared}/image.tar ${IMAGE}`,
  );
}

/** Two containers: `proxy` passes each connection at the published port on to `ledger`. */
export function composeFile(ledgerLine: string, volume: string, port: number): string {
  const common = { image: IMAGE, init: true };
  const connect = "import socket; socket.create_connection(('localhost', 8080))";
  const healthcheck = { test: ["CMD", "/usr/bin/python3", "-c", connect], interval: "5s" };
  return stringify({
    services: {
      ledger: { ...common, command: ledgerLine, volumes: [volume], healthcheck },
      proxy: {
        ...common,
        command: `/usr/bin/python3 ${PROXY} ledger 8080`,
        ports: [`${port}:80`],
        depends_on: { ledger: { condition: "service_healthy" } },
      },
    },
  });
}

/** The hosts' /var/lib is an overlay, on which Podman cannot have its own. */
export function preparePodman(host: LabHost): Promise<string> {
  return sh(
    host,
    "hostname > /run/node-name; mkdir -p /var/lib/containers /var/lib/muster/containers; " +
      "mount --bind /var/lib/muster/containers /var/lib/containers",
  );
}

async function distributeImage(site: Site): Promise<void> {
  await buildImage(site);
  for (const name of site.nodes.slice(1))
    await sh(site.lab.host(name), `podman load --quiet --input ${site.shared}/image.tar`);
}

export const compose: Deployment = {
  name: "compose",
  title: "Three nodes with a role of two containers",
  description:
    `\`${APP.role}\` comes from a compose file. Clients reach a proxy, which finds the container with the data by ` +
    "its name. All nodes share that directory without a fence, so only freezing and killing keep two copies apart.",
  // crun needs cgroup v2 alone, which only such hosts are certain to have.
  lab: { hosts: 3, hasSystemd: true },
  needs: [...HOST_PROGRAMS, "python3", "podman"],
  workloads: [APP],
  async prepare(host, site) {
    installUnit(host, site.build.root);
    await preparePodman(host);
  },
  victims: [
    node("owner"),
    cable("owner", 0),
    ...clusterDaemons("owner"),
    monitor("owner"),
    program("program", ledgerPattern(APP), `${RESOURCE} ledger`),
    program("proxy", /^\/usr\/bin\/python3 \S*proxy\.py/, `${RESOURCE} proxy`),
    program("podman", /^podman .* run .*proxy\.py/, `${RESOURCE} proxy`),
  ],
  async setUp(site) {
    const { shared } = site;
    await distributeImage(site);
    mkdirSync(join(shared, "data"));
    const line = ledgerCommand(site, { ...APP, address: "0.0.0.0" }, join(shared, "data"));
    const file = parse(composeFile(line, `${shared}:${shared}`, 8080));
    // All hosts see the same directory, which looks like a local one. The program names its heartbeats after its host.
    const data = { type: "bind", source: shared, target: shared, "x-node-local": true };
    file.services.ledger.volumes = [data, "/run/node-name:/node-name:ro"];
    await sh(site.lab.host("n1"), "mkdir /run/app; cat > /run/app/compose.yaml", { input: stringify(file) });
    await site.muster(
      `role create ${APP.role} --address ${APP.address} --compose /run/app/compose.yaml --allow-node-access`,
    );
  },
};
