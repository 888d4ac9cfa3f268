import { writeFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { corosyncConfiguration } from "../../src/consensus/engine/corosync/configuration.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { until } from "../../test/support/until.ts";
import { succeed } from "../support/run.ts";
import { pause } from "../support/wait.ts";
import type { Contender, FaultName, OwnFault } from "./contender.ts";
import { ADDRESS, DEVICE, PORT, PREFIX_BITS, SERVER } from "./role.ts";

/** Pacemaker on corosync, as its documentation sets it up. */

const LIMIT_MS = 60_000;
const TOOL_LIMIT_MS = 20_000;
const DAEMONS = /pacemaker/;
const COROSYNC = /^corosync -f/;
const INIT_SCRIPT = "muster-bench-server";
const STOP_POLLS = 200;

export interface PacemakerOptions {
  /** null = corosync's own defaults (token 3000 ms + 650 ms for each node beyond two). */
  readonly tokenMs: number | null;
  /** How often a resource is asked whether it runs. */
  readonly monitorSeconds: number;
  /** With a fence agent that confirms at once, where a real device takes seconds. */
  readonly hasFencing?: boolean;
  /** What it runs instead of the role, as in its configuration. */
  readonly resources?: string;
  readonly constraints?: string;
  /** More options of the cluster. */
  readonly options?: Readonly<Record<string, string | boolean>>;
}

export class Pacemaker implements Contender {
  readonly #lab: Lab;
  readonly #options: PacemakerOptions;

  constructor(lab: Lab, options: PacemakerOptions) {
    this.#lab = lab;
    this.#options = options;
  }

  async start(): Promise<void> {
    for (const host of this.#lab.hosts) this.#write(host);
    await Promise.all(this.#lab.hosts.map((host) => this.#startNode(host)));
    await until(
      "Pacemaker is up on all nodes",
      async () =>
        /<node [^>]*online="true"/.test((await this.#check()) ?? "") &&
        (await this.#online()) === this.#lab.hosts.length,
      { limitMs: LIMIT_MS, everyMs: 200 },
    );
    await succeed(
      this.#lab.hosts[0]!,
      ["cibadmin", "--replace", "--scope", "configuration", "--xml-pipe"],
      TOOL_LIMIT_MS,
      await this.#configuration(),
    );
  }

  #write(host: LabHost): void {
    const etc = `/proc/${host.initProcessId}/root/etc`;
    mkdirSync(join(etc, "corosync"), { recursive: true });
    writeFileSync(join(etc, "corosync", "corosync.conf"), corosyncText(this.#lab, this.#options.tokenMs));
    writeFileSync(join(etc, "init.d", INIT_SCRIPT), SCRIPT, { mode: 0o755 });
    for (const { name } of this.#lab.hosts) writeFileSync(join(etc, "corosync", `power-${name}`), "on");
  }

  async #startNode(host: LabHost): Promise<void> {
    await succeed(
      host,
      ["install", "-d", "-o", "hacluster", "-g", "haclient", "-m", "0750", "/run/crm"],
      TOOL_LIMIT_MS,
    );
    if (host.processId(COROSYNC) === null) host.spawn(["corosync", "-f"], { detached: true, stdio: "ignore" }).unref();
    await until(
      `corosync answers on ${host.name}`,
      async () => (await host.run(["corosync-cfgtool", "-s"], { timeoutMs: TOOL_LIMIT_MS })).code === 0,
      { limitMs: LIMIT_MS, everyMs: 50 },
    );
    host.spawn(["pacemakerd"], { detached: true, stdio: "ignore" }).unref();
  }

  /** The whole configuration with the role, written over what the cluster has made of itself. */
  async #configuration(): Promise<string> {
    const nodes =
      /<nodes[\s\S]*<\/nodes>/.exec(
        await succeed(this.#lab.hosts[0]!, ["cibadmin", "--query", "--scope", "nodes"], TOOL_LIMIT_MS),
      )?.[0] ?? "<nodes/>";
    const pair = (owner: string, name: string, value: string | number): string =>
      `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`;
    const monitor = (owner: string): string =>
      `<operations><op id="${owner}-monitor" name="monitor" interval="${this.#options.monitorSeconds}s" ` +
      `timeout="20s"/></operations>`;
    const role = `<group id="web">
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="address-values">
            ${pair("address", "ip", ADDRESS)}
            ${pair("address", "cidr_netmask", PREFIX_BITS)}
            ${pair("address", "nic", DEVICE)}
          </instance_attributes>${monitor("address")}
        </primitive>
        <primitive id="server" class="lsb" type="${INIT_SCRIPT}">${monitor("server")}</primitive>
      </group>`;
    const { hasFencing = false } = this.#options;
    const fence = ({ name }: LabHost): string =>
      `<primitive id="fence-${name}" class="stonith" type="fence_dummy"><instance_attributes id="fence-${name}-values">
        ${pair(`fence-${name}`, "pcmk_host_list", name)}
        ${pair(`fence-${name}`, "status_file", `/etc/corosync/power-${name}`)}
      </instance_attributes></primitive>`;
    return `<configuration>
      <crm_config><cluster_property_set id="options">
        ${pair("options", "stonith-enabled", String(hasFencing))}
        ${pair("options", "no-quorum-policy", "stop")}
        ${Object.entries(this.#options.options ?? {})
          .map(([name, value]) => pair("options", name, String(value)))
          .join("")}
      </cluster_property_set></crm_config>
      ${nodes}
      <resources>${this.#options.resources ?? role}${hasFencing ? this.#lab.hosts.map(fence).join("") : ""}</resources>
      <constraints>${this.#options.constraints ?? ""}</constraints>
      <rsc_defaults><meta_attributes id="defaults">
        ${pair("defaults", "resource-stickiness", 100)}
      </meta_attributes></rsc_defaults>
    </configuration>`;
  }

  async #check(): Promise<string | null> {
    for (const host of this.#lab.hosts.filter(({ isOn }) => isOn)) {
      const { code, stdout } = await host
        .run(["crm_mon", "-1", "--output-as=xml"], { timeoutMs: TOOL_LIMIT_MS })
        .catch(() => ({ code: 1, stdout: "" }));
      if (code === 0) return stdout;
    }
    return null;
  }

  async #online(): Promise<number> {
    const nodes = Array.from(((await this.#check()) ?? "").matchAll(/<node name="[^"]*"[^>]*>/g), ([tag]) => tag);
    return nodes.filter(
      (tag) =>
        /online="true"/.test(tag) &&
        /pending="false"/.test(tag) &&
        /unclean="false"/.test(tag) &&
        /standby="false"/.test(tag),
    ).length;
  }

  async isWhole(): Promise<boolean> {
    const text = await this.#check();
    const resources = Array.from((text ?? "").matchAll(/<resource id="(?:address|server)"[^>]*>/g), ([tag]) => tag);
    const running = resources.filter(
      (tag) => /role="Started"/.test(tag) && /failed="false"/.test(tag) && /active="true"/.test(tag),
    );
    return running.length === 2 && (await this.#online()) === this.#lab.hosts.length;
  }

  async leader(): Promise<string> {
    return /<current_dc [^>]*name="([^"]*)"/.exec((await this.#check()) ?? "")?.[1] ?? "";
  }

  async inject(fault: OwnFault, node: string, target: string): Promise<void> {
    const host = this.#lab.host(node);
    switch (fault) {
      case "service crashed":
        // All of its daemons: the death of pacemakerd alone changes nothing.
        return void host.kill(DAEMONS, "SIGKILL");
      case "clean stop":
        return void host.kill(/^pacemakerd/, "SIGTERM");
      case "planned move":
        return void (await succeed(
          this.#lab.host(target),
          ["crm_resource", "--move", "--resource", "web", "--node", target],
          TOOL_LIMIT_MS,
        ));
    }
  }

  async repair(fault: FaultName, node: string): Promise<void> {
    const host = this.#lab.host(node);
    // The agent only records what it has ordered.
    const isFenced = this.#options.hasFencing === true && fault === "link cut";
    if (isFenced) await this.#lab.powerOff(node);
    if (fault === "node killed" || isFenced) await this.#lab.powerOn(node);
    if (fault === "link cut" || fault === "carrier lost") await this.#lab.heal(node);
    if (fault === "clean stop")
      await until("Pacemaker has stopped", async () => host.processId(DAEMONS) === null, {
        limitMs: LIMIT_MS,
        everyMs: 100,
      });
    if (fault === "planned move") await succeed(host, ["crm_resource", "--clear", "--resource", "web"], TOOL_LIMIT_MS);
    if (fault === "node killed" || fault === "clean stop" || fault === "service crashed" || isFenced)
      await this.#startNode(host);
    // Without this the next crash of the program would be judged together with this one.
    if (fault === "program crashed") {
      await pause(CLEANUP_AFTER_MS);
      await succeed(host, ["crm_resource", "--cleanup", "--resource", "server"], TOOL_LIMIT_MS);
    }
  }
}

const CLEANUP_AFTER_MS = 500;

/** Tuned: to the same token and link timers as Muster's own file, without its encryption. */
export function corosyncText(lab: Lab, tokenMs: number | null): string {
  const nodes = lab.hosts.map((host, position) => ({
    id: position + 1,
    name: host.name,
    addresses: host.addresses.map(({ ipv4 }) => ipv4),
  }));
  const tuned =
    tokenMs === null
      ? ""
      : tunedLines(
          corosyncConfiguration({
            clusterName: "bench",
            clusterId: "bench",
            nodes,
            tokenMs,
            keyFile: "/etc/corosync/authkey",
            stateDirectory: "/var/lib/corosync",
            logFile: "/var/log/corosync/corosync.log",
          }),
        );
  const list = nodes
    .map(
      ({ id, name, addresses }) =>
        `  node {\n    nodeid: ${id}\n    name: ${name}\n` +
        `${addresses.map((address, link) => `    ring${link}_addr: ${address}\n`).join("")}  }\n`,
    )
    .join("");
  return (
    `totem {\n  version: 2\n  cluster_name: bench\n  transport: knet\n${tuned}}\nquorum {\n  provider: ` +
    `corosync_votequorum\n}\nnodelist {\n${list}}\nlogging {\n  to_stderr: no\n  to_syslog: no\n  to_logfile: ` +
    "yes\n  logfile: /var/log/corosync/corosync.log\n}\n"
  );
}

function tunedLines(configuration: string): string {
  const totem = /totem \{\n([\s\S]*?)\n\}\n/.exec(configuration)![1]!;
  const interfaces = Array.from(`${totem}\n`.matchAll(/  interface \{[\s\S]*?  \}\n/g), ([text]) => text).join("");
  const args = totem
    .split("\n")
    .filter((line) => /^ {2}(token|token_coefficient|token_retransmits_before_loss_const):/.test(line));
  return `${args.join("\n")}\n${interfaces}`;
}

/** An LSB script is the least that Pacemaker can run: the agents for programs take a second or more. */
const SCRIPT = `#!/bin/sh
# Provides: ${INIT_SCRIPT}
file=/run/${INIT_SCRIPT}.pid
runs() { [ -s "$file" ] && kill -0 "$(cat "$file")" 2>/dev/null; }
case "$1" in
  start)
    runs && exit 0
    setsid "${process.execPath}" "${SERVER}" ${PORT} </dev/null >/dev/null 2>&1 &
    echo $! > "$file"
    exit 0
    ;;
  stop)
    runs || exit 0
    kill "$(cat "$file")"
    looks=0
    while runs && [ $looks -lt ${STOP_POLLS} ]; do
      sleep 0.01
      looks=$((looks + 1))
    done
    runs && exit 1
    rm -f "$file"
    exit 0
    ;;
  status)
    runs && exit 0
    [ -e "$file" ] && exit 1
    exit 3
    ;;
esac
exit 2
`;
