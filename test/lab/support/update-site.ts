import assert from "node:assert/strict";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { musterPackage } from "../../../scripts/cached-packages.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { UpdateRunView } from "../../../src/model/updates/records.ts";
import { whenInterrupted } from "../../support/interrupted.ts";
import { sh } from "../../support/sh.ts";
import { LabCluster } from "./cluster.ts";
import { APPLICATION, SERVICE_PORTS } from "./lab-packages.ts";
import type { LabPackage } from "./lab-packages.ts";
import { Repository } from "./repository.ts";
import { SharedDisk } from "./shared-disk.ts";
import { inHost } from "./units.ts";
import { gapsOf } from "./update-evidence.ts";
import type { OwnTime, UpdateEvidence, UpdateRole } from "./update-evidence.ts";
import { UpdateWatch } from "./update-watch.ts";
import { withLab } from "./with-lab.ts";

const OWN_TIME = fileURLToPath(new URL("./programs/own-time.sh", import.meta.url));
const LOGS = ["/var/lib/muster/output/*.log"];
const INSTALLED: readonly LabPackage[] = ["liblab1", "lab-app", "lab-service", "lab-kernel"];
const DATA = "/srv/data";
const RUN_LIMIT_MS = 900_000;

/** Tests assert no tight times. The goal of 0.5 s is printed. */
export const BUSY_HOST = { beyondOwnMs: 10_000 };

/** What a full update replaces: a library, a service, corosync, Muster, and a package that asks for a reboot. */
export const FULL_UPDATE: readonly LabPackage[] = ["liblab1", "lab-service", "corosync", "muster", "lab-kernel"];

function role(name: string, kind: UpdateRole["kind"], position: number): UpdateRole {
  const port = { application: 7001 + position, service: SERVICE_PORTS[`lab-${name}`]!, postgresql: 5432 }[kind];
  return { name, kind, port, address: `10.77.0.${61 + position}`, home: `n${1 + (position % 3)}` };
}

export const TEN_ROLES: readonly UpdateRole[] = [
  role("app1", "application", 0),
  role("service1", "service", 1),
  role("db", "postgresql", 2),
  role("service2", "service", 3),
  role("app2", "application", 4),
  role("service3", "service", 5),
  ...[3, 4, 5, 6].map((number) => role(`app${number}`, "application", 3 + number)),
];
/** One of each kind, and one on each node. */
export const FEW_ROLES: readonly UpdateRole[] = TEN_ROLES.slice(0, 3);

/** Three nodes with their own root file systems, a repository, and roles with a client on each. */
export class UpdateSite {
  readonly cluster: LabCluster;
  /** It has version 1 of the lab's own packages, which is installed on every node. */
  readonly repository: Repository;
  readonly roles: readonly UpdateRole[];
  readonly watch: UpdateWatch;
  readonly #ownTimes: ReadonlyMap<UpdateRole["kind"], OwnTime>;

  private constructor(
    cluster: LabCluster,
    repository: Repository,
    roles: readonly UpdateRole[],
    ownTimes: ReadonlyMap<UpdateRole["kind"], OwnTime>,
  ) {
    this.cluster = cluster;
    this.repository = repository;
    this.roles = roles;
    this.#ownTimes = ownTimes;
    this.watch = new UpdateWatch(cluster, roles);
  }

  /**
   * Runs the body when every role answers its client.
   *
   * @param roles any of TEN_ROLES, or none
   * @param installed the package that the nodes start with; by default that of this tree
   */
  static async with(
    roles: readonly UpdateRole[],
    body: (site: UpdateSite) => Promise<void>,
    installed?: string,
  ): Promise<void> {
    const packageFile = installed ?? (await musterPackage());
    const shared = mkdtempSync(join(tmpdir(), "muster-update-"));
    const disk = new SharedDisk(join(shared, "data.disk"));
    const remove = (): void => rmSync(shared, { recursive: true, force: true });
    const forget = whenInterrupted(remove);
    try {
      const options = { hosts: 3, hasSystemd: true, ownRoot: { packageFile }, visible: [shared], logs: LOGS };
      await withLab(options, async (lab) => {
        const repository = new Repository(lab, join(shared, "repository"), packageFile);
        const [cluster, ownTimes] = await Promise.all([LabCluster.create(lab), prepare(lab, repository, roles)]);
        await Promise.all(roles.map((one) => createRole(cluster, one, disk)));
        const site = new UpdateSite(cluster, repository, roles, ownTimes);
        try {
          await site.watch.untilAllAnswer();
          await body(site);
        } finally {
          site.watch.stop();
        }
      });
    } finally {
      disk.close();
      remove();
      forget();
    }
  }

  /** Starts a run and follows it. The command dies with the reboot of its node, and is repeated on the next. */
  async update(...options: readonly string[]): Promise<UpdateRunView> {
    const { cluster } = this;
    await cluster.muster("n1", "update", "run", "--no-wait", ...options);
    for (const { name } of [...cluster.lab.hosts, ...cluster.lab.hosts]) {
      const args = ["muster", "update", "status", "--wait", "--json"];
      const answer = await cluster.host(name).run(args, { timeoutMs: RUN_LIMIT_MS });
      if (answer.stdout !== "") return JSON.parse(answer.stdout) as UpdateRunView;
    }
    throw new Error(`the run has not finished: ${await cluster.muster("n1", "update", "status")}`);
  }

  /** Changes with each boot. @returns null while the host is off */
  bootId(node: string): string | null {
    try {
      return readFileSync(inHost(this.cluster.host(node), "/run/boot-id"), "utf8");
    } catch {
      return null;
    }
  }

  /** The N of `publish` that the node has installed; 0 for the original corosync and muster. */
  async installedVersion(node: string, name: LabPackage): Promise<number> {
    const version = await sh(this.cluster.host(node), `dpkg-query --show --showformat '\${Version}' ${name}`);
    return Number(/(?:^|\+lab)(\d+)$/.exec(version)?.[1] ?? 0);
  }

  /** What the clients have noticed so far. Waits until every role answers. */
  async evidence(): Promise<UpdateEvidence> {
    await this.watch.untilAllAnswer();
    const { answers, downTogether } = this.watch;
    const roles = this.roles.map((one) => ({
      role: one,
      own: this.#ownTimes.get(one.kind)!,
      gaps: gapsOf(answers.get(one.name)!),
    }));
    const database = this.roles.find(({ kind }) => kind === "postgresql");
    const rows = database === undefined ? [] : answers.get(database.name)!.map(({ values }) => values[0]!);
    const query = `psql -XAt -h ${database?.address} -U postgres -c 'select n from orders'`;
    const stored = new Set(database === undefined ? [] : (await sh(this.cluster.lab.client, query)).split("\n"));
    const lostRows = rows.filter((row) => !stored.has(String(row)));
    return { roles, acknowledgedRows: rows.length, lostRows, downTogether: [...downTogether] };
  }
}

/** Installs version 1 on every host, and measures the programs of the roles. */
async function prepare(
  lab: Lab,
  repository: Repository,
  roles: readonly UpdateRole[],
): Promise<Map<UpdateRole["kind"], OwnTime>> {
  await Promise.all([repository.publish(1, INSTALLED), repository.start()]);
  const units = Object.keys(SERVICE_PORTS).join(" ");
  await Promise.all(
    lab.hosts.map(async (host) => {
      await repository.useOn(host);
      await sh(host, `dpkg --install ${repository.directory}/*_1.deb && systemctl disable --now ${units}`);
    }),
  );
  const samples = new Map(roles.map((one) => [one.kind, one]));
  const measured = [...samples].map(async ([kind, one]) => [kind, await measure(lab.host(one.home), one)] as const);
  return new Map(await Promise.all(measured));
}

async function measure(host: LabHost, { name, kind, port }: UpdateRole): Promise<OwnTime> {
  const postgresql = `runuser -u postgres -- ${globSync("/usr/lib/postgresql/*/bin").sort().at(-1)}`;
  if (kind === "postgresql") await sh(host, `${postgresql}/initdb --no-sync --auth trust /tmp/measured`);
  const commands = {
    application: [`${APPLICATION} ${port} &`, "kill $!; wait $!"],
    service: [`systemctl start lab-${name}`, `systemctl stop lab-${name}`],
    postgresql: ["start -o '-k /tmp'", "stop"].map((verb) => `${postgresql}/pg_ctl -D /tmp/measured ${verb}`),
  }[kind];
  const { code, stdout, stderr } = await host.run(["bash", OWN_TIME, String(port), ...commands]);
  assert.equal(code, 0, `${name} could not be measured: ${stderr}`);
  const [stopMs, startMs] = stdout.split(" ").map((microseconds) => Number(microseconds) / 1_000);
  return { stopMs: stopMs!, startMs: startMs! };
}

async function createRole(cluster: LabCluster, one: UpdateRole, disk: SharedDisk): Promise<void> {
  const { name, kind, address, port, home } = one;
  if (kind === "postgresql") {
    for (const host of cluster.lab.hosts) await disk.attach(host);
    await cluster.muster(home, "disk", "add", "data", disk.id);
  }
  const args = {
    application: ["--port", String(port), "--", APPLICATION, String(port)],
    service: ["--port", String(port), "--unit", `lab-${name}`],
    postgresql: ["--template", "postgresql", "--disk", `data:${DATA}`],
  }[kind];
  await cluster.muster(home, "role", "create", name, "--address", address, "--preferred-owners", home, ...args);
  await cluster.untilOnline(home, name, { on: home });
  if (kind !== "postgresql") return;
  const trust = `host all postgres ${cluster.lab.client.addresses[0]!.ipv4}/32 trust`;
  const sql = "-c 'create table orders (n int)' -c 'select pg_reload_conf()'";
  await sh(
    cluster.host(home),
    `cd ${DATA}/postgresql && sed -i '1i ${trust}' pg_hba.conf && runuser -u postgres -- psql -X -h $PWD ${sql}`,
  );
}
