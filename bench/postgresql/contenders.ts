import type { Lab, LabHost } from "../../src/lab/lab.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { ADDRESS, PROGRAMS, ROLE } from "../../test/postgresql/support/site.ts";
import { ask, sh } from "../../test/storage/rounds/commands.ts";

/** Both run a primary and two synchronous replicas with the same programs, with TLS and checksums. */

/** Each host has a directory of the same disk here. */
export const STORAGE = "/var/lib/postgresql/bench";

export interface Contender {
  readonly name: string;
  start(lab: Lab): Promise<Servers>;
}

export interface Servers {
  /** All at which the primary may be. */
  readonly addresses: readonly string[];
  /** @returns the primary, while both replicas could be promoted; otherwise null */
  primary(): Promise<{ readonly host: string; readonly address: string } | null>;
  /** Starts the programs of a host that has booted. */
  boot(host: LabHost): Promise<unknown>;
  switchOver(from: string, to: string): Promise<unknown>;
}

const addressOf = (host: LabHost): string => host.addresses[0]!.ipv4;

export const muster = (profile: Profile): Contender => ({
  name: `Muster ${profile}`,
  async start(lab) {
    const cluster = await LabCluster.create(lab, { profile });
    await cluster.muster("n1", "network", "set", "Network 1", "Role=both");
    const [, version] = /\) (\d+)/.exec(await sh(lab.client, `${PROGRAMS}/postgres --version`))!;
    const options = `--template postgresql-${version} --replicas 2 --address ${ADDRESS} FailoverThreshold=1000`;
    const rules = "AccessRules=local all all peer,hostssl all all samenet trust";
    const places = [`Programs=${PROGRAMS}`, `Directory=${STORAGE}/${ROLE}`];
    await cluster.muster("n1", "role", "create", ROLE, ...options.split(" "), ...places, rules);
    return {
      addresses: [ADDRESS],
      async primary() {
        type Why = { nodes: { node: string; canHost: boolean; isOwner: boolean }[] };
        const why = await ask<Why>(lab.host("n1"), `/v1/groups/${ROLE}%23primary/why`);
        const owner = why?.nodes.find(({ isOwner }) => isOwner);
        return owner && why!.nodes.every(({ canHost }) => canHost) ? { host: owner.node, address: ADDRESS } : null;
      },
      boot: (host) => cluster.try(host.name, "node", "start"),
      switchOver: (from, to) => cluster.muster(from, "role", "move", ROLE, "--to", to),
    };
  },
});

/** `ttl`, `loop_wait` and `retry_timeout` are the lowest that Patroni supports. JSON is YAML. */
function patroniConfiguration(lab: Lab, host: LabHost): object {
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
    etcd3: { hosts: lab.hosts.map((one) => `${addressOf(one)}:2379`) },
    bootstrap: {
      dcs: {
        ttl: 20,
        loop_wait: 2,
        retry_timeout: 3,
        primary_start_timeout: 0,
        synchronous_mode: true,
        synchronous_node_count: 2,
        postgresql: { use_pg_rewind: true },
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

function bootPatroni(lab: Lab, host: LabHost): Promise<unknown> {
  const url = (one: LabHost, port: number): string => `http://${addressOf(one)}:${port}`;
  const etcd = `etcd --name ${host.name} --data-dir etcd
    --initial-cluster ${lab.hosts.map((one) => `${one.name}=${url(one, 2380)}`)}
    --listen-peer-urls ${url(host, 2380)} --initial-advertise-peer-urls ${url(host, 2380)}
    --listen-client-urls ${url(host, 2379)} --advertise-client-urls ${url(host, 2379)}`.replaceAll("\n", " ");
  const script = `cd ${STORAGE}; cat > patroni.yml
    [ -e key ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
      -subj /CN=${host.name} -keyout key -out certificate
    chown postgres . key; rm -f data/postmaster.pid
    setsid --fork ${etcd} < /dev/null >> etcd.log 2>&1
    setsid --fork setpriv --reuid postgres --regid postgres --init-groups --reset-env \\
      patroni patroni.yml < /dev/null >> patroni.log 2>&1`;
  return sh(host, script, { input: JSON.stringify(patroniConfiguration(lab, host)) });
}

export const PATRONI: Contender = {
  name: "Patroni",
  async start(lab) {
    await Promise.all(lab.hosts.map((host) => bootPatroni(lab, host)));
    const curl = (host: string, path: string): string[] => [
      "curl",
      "-sf",
      "-m",
      "60",
      `http://${addressOf(lab.host(host))}:8008${path}`,
    ];
    return {
      addresses: lab.hosts.map(addressOf),
      async primary() {
        type Member = { name: string; host: string; role: string; state: string; timeline?: number };
        const { stdout } = await lab.client.run(curl("n1", "/cluster"));
        const { members = [] } = JSON.parse(stdout || "{}") as { members?: Member[] };
        const leader = members.find(({ role }) => role === "leader");
        const replicas = members.filter(
          ({ role, state, timeline }) =>
            role === "sync_standby" && /running|streaming/.test(state) && timeline === leader?.timeline,
        );
        return leader && replicas.length === 2 ? { host: leader.name, address: leader.host } : null;
      },
      boot: (host) => bootPatroni(lab, host),
      switchOver: (leader, candidate) =>
        sh(lab.client, `${curl(leader, "/switchover").join(" ")} -d '${JSON.stringify({ leader, candidate })}'`),
    };
  },
};
