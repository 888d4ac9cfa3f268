import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { until } from "../../support/until.ts";
import { PROGRAMS, ROLE } from "./site.ts";

/** Has the data and the logs of Patroni and etcd on each host. */
export const STORAGE = "/var/lib/postgresql/bench";

const addressOf = (host: LabHost): string => host.addresses[0]!.ipv4;

/** Debian's Patroni and etcd on hosts of a lab: a primary and synchronous replicas, with TLS and checksums. */
export class Patroni {
  readonly #lab: Lab;
  readonly #follows: string | undefined;
  readonly hosts: readonly LabHost[];

  /** @param follows makes it a standby cluster of the server at this address */
  constructor(lab: Lab, hosts = lab.hosts, follows?: string) {
    this.#follows = follows;
    this.#lab = lab;
    this.hosts = hosts;
  }

  get addresses(): string[] {
    return this.hosts.map(addressOf);
  }

  /** Starts the programs of a host that do not run. */
  boot(host: LabHost): Promise<unknown> {
    const url = (one: LabHost, port: number): string => `http://${addressOf(one)}:${port}`;
    const etcd = `etcd --name ${host.name} --data-dir etcd
      --initial-cluster ${this.hosts.map((one) => `${one.name}=${url(one, 2380)}`)}
      --listen-peer-urls ${url(host, 2380)} --initial-advertise-peer-urls ${url(host, 2380)}
      --listen-client-urls ${url(host, 2379)} --advertise-client-urls ${url(host, 2379)}`.replaceAll("\n", " ");
    const script = `mkdir -p ${STORAGE}; cd ${STORAGE}; cat > patroni.yml
      [ -e key ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
        -subj /CN=${host.name} -keyout key -out certificate
      chown postgres . key; rm -f data/postmaster.pid
      ${host.processId(/^etcd /) === null ? `setsid --fork ${etcd} < /dev/null >> etcd.log 2>&1` : ""}
      setsid --fork setpriv --reuid postgres --regid postgres --init-groups --reset-env \\
        patroni patroni.yml < /dev/null >> patroni.log 2>&1`;
    return sh(host, script, { input: JSON.stringify(this.#configuration(host)) });
  }

  /** As systemd stops it: it shuts its server down in order. */
  async stop(name: string): Promise<void> {
    const host = this.#lab.host(name);
    host.kill(/patroni patroni\.yml/, "SIGTERM");
    await until(`Patroni has stopped on ${name}`, () => host.processId(/patroni patroni\.yml/) === null, {
      everyMs: 20,
    });
  }

  /** @returns the primary, while all replicas could be promoted; otherwise null */
  async primary(): Promise<{ readonly host: string; readonly address: string } | null> {
    type Member = { name: string; host: string; role: string; state: string; timeline?: number };
    const { stdout } = await this.#lab.client.run(this.#curl(this.hosts[0]!.name, "/cluster"));
    const { members = [] } = JSON.parse(stdout || "{}") as { members?: Member[] };
    const leader = members.find(({ role }) => role === "leader");
    const replicas = members.filter(
      ({ role, state, timeline }) =>
        role === "sync_standby" && /running|streaming/.test(state) && timeline === leader?.timeline,
    );
    return leader && replicas.length === this.hosts.length - 1 ? { host: leader.name, address: leader.host } : null;
  }

  async untilPrimary(): Promise<{ readonly host: string; readonly address: string }> {
    let found = null;
    await until("Patroni has all its members", async () => (found = await this.primary()) !== null, { everyMs: 300 });
    return found!;
  }

  switchOver(leader: string, candidate: string): Promise<unknown> {
    const request = `${this.#curl(leader, "/switchover").join(" ")} -d '${JSON.stringify({ leader, candidate })}'`;
    return sh(this.#lab.client, request);
  }

  #curl(host: string, path: string): string[] {
    return ["curl", "-sf", "-m", "60", `http://${addressOf(this.#lab.host(host))}:8008${path}`];
  }

  /** `ttl`, `loop_wait` and `retry_timeout` are the lowest that Patroni supports. JSON is YAML. */
  #configuration(host: LabHost): object {
    const at = (port: number): object => ({
      listen: `${addressOf(host)}:${port}`,
      connect_address: `${addressOf(host)}:${port}`,
    });
    const login = (username: string): object => ({ username, password: "unused", sslmode: "require" });
    const tls = { ssl: "on", ssl_cert_file: `${STORAGE}/certificate`, ssl_key_file: `${STORAGE}/key` };
    return {
      scope: ROLE,
      name: host.name,
      restapi: at(8008),
      etcd3: { hosts: this.hosts.map((one) => `${addressOf(one)}:2379`) },
      bootstrap: {
        dcs: {
          ttl: 20,
          loop_wait: 2,
          retry_timeout: 3,
          primary_start_timeout: 0,
          synchronous_mode: this.hosts.length > 1,
          synchronous_node_count: this.hosts.length - 1,
          postgresql: { use_pg_rewind: true },
          ...(this.#follows && { standby_cluster: { host: this.#follows, port: 5432 } }),
        },
        initdb: ["data-checksums", { locale: "C.UTF-8" }],
        pg_hba: ["hostssl all all samenet trust", "hostssl replication all samenet trust"],
      },
      postgresql: {
        ...at(5432),
        data_dir: `${STORAGE}/data`,
        bin_dir: PROGRAMS,
        pgpass: `${STORAGE}/pgpass`,
        parameters: { unix_socket_directories: "/tmp", ...tls },
        authentication: { superuser: login("postgres"), replication: login("replicator") },
      },
      watchdog: { mode: "off" },
    };
  }
}
