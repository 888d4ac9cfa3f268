import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import { Site } from "../lab/support/site.ts";
import { shWith } from "../support/sh.ts";

const sh = shWith({ stopsAtError: true });

/** Nodes with Podman and a registry on the last one. Images are made of BusyBox. */
export class ContainerSite {
  readonly site: Site;
  readonly #context: TestContext;

  private constructor(site: Site, context: TestContext) {
    this.site = site;
    this.#context = context;
  }

  /** @param disks the cluster disks that it starts with */
  static with(context: TestContext, disks: readonly string[], body: (site: ContainerSite) => Promise<void>) {
    return Site.with(3, async (site) => {
      const own = new ContainerSite(site, context);
      await own.#startRegistry();
      for (const name of disks) {
        for (const host of site.cluster.lab.hosts) await site.disk(name).attach(host);
        await own.muster(`disk add ${name} ${site.disk(name).id}`);
      }
      await body(own);
    });
  }

  get registry(): string {
    return `${this.site.cluster.host("n3").addresses[0]!.ipv4}:5000`;
  }

  /** An address of the clients' network. */
  address(last: number): string {
    return this.registry.replace(/\d+:\d+$/, String(last));
  }

  muster(line: string): Promise<string> {
    return this.site.cluster.muster("n1", ...parseCommandLine(line));
  }

  /** All that a command prints, whether it succeeds or not. */
  output(line: string): Promise<string> {
    return this.sh("n1", `muster ${line} 2>&1 || echo "[$?]"`);
  }

  sh(node: string, script: string, input?: string): Promise<string> {
    return sh(this.site.cluster.host(node), script, { input });
  }

  /** The body, or "" if there is no answer. */
  get(node: string, url: string): Promise<string> {
    return this.sh(node, `timeout 3 busybox wget -qO- ${url} 2> /dev/null || :`);
  }

  until(what: string, holds: () => Promise<boolean>): Promise<void> {
    return this.site.cluster.until(what, holds);
  }

  /** Each step needs the one before it. */
  async step(title: string, body: () => Promise<void>): Promise<void> {
    await body();
    this.#context.diagnostic(title);
  }

  /**
   * Builds an image on n1, whose program is this script.
   *
   * @param changes instructions of a Containerfile
   * @param more commands that add files to the current directory
   */
  async build(image: string, program: string, changes: readonly string[] = [], more = ":"): Promise<void> {
    const options = [...changes, 'CMD ["/entry"]'].map((one) => `--change '${one}'`).join(" ");
    const script = `cd $(mktemp -d); chmod 755 .; mkdir bin; cp /bin/busybox bin
      for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
      cat > entry; chmod 755 entry; ${more}; tar -c . | podman import --quiet ${options} - ${image}`;
    await this.sh("n1", script, `#!/bin/sh\n${program}\n`);
  }

  /** As {@link build}, but only the registry has it afterwards. @returns its name there */
  async publish(name: string, program: string, changes: readonly string[] = [], more = ":"): Promise<string> {
    const image = `${this.registry}/${name}`;
    await this.build(image, program, changes, more);
    await this.sh("n1", `podman push --quiet ${image}; podman rmi ${image}`);
    return image;
  }

  /** Podman's id of the container with this host name; "" = the node runs none. */
  containerOn(node: string, hostname: string): Promise<string> {
    const all = "podman ps --quiet | xargs -r podman inspect --format '{{.Config.Hostname}} {{.Id}}'";
    return this.sh(node, `${all} | sed -n 's/^${hostname} //p'`);
  }

  /** Runs a script as root of a container. @returns its output and its errors */
  async inside(node: string, hostname: string, script: string): Promise<string> {
    const id = await this.containerOn(node, hostname);
    assert.notEqual(id, "", `${node} runs no container '${hostname}'`);
    return this.sh(node, `podman exec --interactive --user 0 ${id} sh 2>&1 || :`, script);
  }

  /** Waits until the node has no container, bridge, rule, mount or file of any role. */
  async untilClean(node: string): Promise<void> {
    const script = `podman ps --all --quiet; ip -o link | grep -E 'muster-c[0-9]|mc[0-9]+v' || :
      nft list tables | grep muster_containers || :; grep -E '/overlay/.*/merged|overlay-containers' /proc/mounts || :
      find /run/muster-containers -mindepth 1 ! -name numbers 2> /dev/null || :`;
    let left = "";
    const isClean = async (): Promise<boolean> => (left = await this.sh(node, script)) === "";
    await this.site.cluster.until(`${node} is clean`, isClean, () => left);
  }

  async #startRegistry(): Promise<void> {
    const storage = "{ filesystem: { rootdirectory: /tmp/images } }";
    const serve = "cat > /tmp/registry.yml; systemd-run --unit registry docker-registry serve /tmp/registry.yml";
    await this.sh("n3", serve, `{ version: 0.1, http: { addr: "${this.registry}" }, storage: ${storage} }`);
    const directory = "/etc/containers/registries.conf.d";
    // The hosts' /var/lib is an overlay, on which Podman cannot have its own.
    const script = `mkdir -p /var/lib/containers; mount -t tmpfs lab /var/lib/containers
      mount -t tmpfs lab ${directory}; cat > ${directory}/lab.conf`;
    for (const { name } of this.site.cluster.lab.hosts)
      await this.sh(name, script, `[[registry]]\nlocation = "${this.registry}"\ninsecure = true\n`);
  }
}
