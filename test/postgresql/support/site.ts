import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import type { Lab, LabHost, LabOptions } from "../../../src/lab/lab.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { POSTGRESQL_ROOT } from "../../../src/model/properties/database.ts";
import { POSTGRESQL_PORT, REPLICAS_ROOT, runtimeDirectory } from "../../../src/model/replicas/postgresql.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { installedVersions } from "../../../src/platform/installed-versions.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { installUnit } from "../../lab/support/units.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { checkSafety } from "../../support/safety.ts";
import { until } from "../../support/until.ts";

export const ROLE = "orders";
export const ADDRESS = "10.77.0.70";
export const READ_ADDRESS = "10.77.0.71";
export const DIRECTORY = `${REPLICAS_ROOT}/${ROLE}`;
export const PASSWORD = "only-for-tests";

/** POSTGRESQL_PROGRAMS=DIRECTORY runs the same tests with another build, such as conda-forge's. */
export const PROGRAMS =
  process.env["POSTGRESQL_PROGRAMS"] ??
  `${POSTGRESQL_ROOT}/${installedVersions(POSTGRESQL_ROOT, "bin/postgres")[0]}/bin`;

export const CREATE_LEDGER = `create role app login password '${PASSWORD}';
  create table ledger (id bigint primary key); alter table ledger owner to app`;

const WRITER = fileURLToPath(new URL("writer.ts", import.meta.url));
const WITNESS_PORT = 3_345;
const BLOCK =
  "add table inet trap; add chain inet trap in { type filter hook input priority -10; }; add rule inet trap in";

export interface SiteOptions extends Pick<LabOptions, "hasSystemd" | "visible"> {
  /** Two get a witness on the client's host. */
  readonly nodes: number;
  /** Further hosts, which are not nodes. */
  readonly others?: readonly string[];
}

/** A lab cluster with one replicated PostgreSQL role, and a client that writes to it. */
export class Site {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly nodes: readonly string[];
  /** In the order of their acknowledgements. */
  readonly writes: { readonly number: number; readonly atMs: number }[] = [];
  lastError = "";
  /** Run in reverse order before the lab goes down. */
  readonly cleanups: (() => Promise<unknown>)[] = [];
  /** Hosts that are cut off or paused. Others are asked. */
  readonly away = new Set<string>();

  private constructor(cluster: LabCluster, nodes: readonly string[]) {
    this.cluster = cluster;
    this.lab = cluster.lab;
    this.nodes = nodes;
  }

  /** The body creates the role. If it throws, the role's events and output are printed. */
  static with({ nodes, others = [], ...options }: SiteOptions, body: (site: Site) => Promise<void>): Promise<void> {
    const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    return withLab({ hosts: [...names, ...others], ...options }, async (lab) => {
      if (options.hasSystemd === true) for (const host of lab.hosts) installUnit(host);
      const site = new Site(await LabCluster.create(lab, { nodes: names }), names);
      try {
        // It has no gateway, by which Muster would recognize the clients' network.
        await site.muster("network set 'Network 1' Role=both");
        if (nodes === 2) await site.#addWitness();
        await body(site);
      } catch (error) {
        for (const line of ["status", "events --lines 80", `role log ${ROLE} --lines 150`]) {
          const { stdout, stderr } = await site.try(line).catch(() => ({ stdout: "", stderr: "" }));
          process.stderr.write(`--- muster ${line}\n${stdout}${stderr}`);
        }
        throw error;
      } finally {
        for (const cleanUp of site.cleanups.toReversed()) await cleanUp();
      }
    });
  }

  async #addWitness(): Promise<void> {
    const { client } = this.lab;
    const serve = ["witness", "serve", "--listen", String(WITNESS_PORT), "--directory", "/run/witness"];
    const daemon = client.spawn([...client.musterCommand, ...serve], { stdio: ["ignore", "pipe", "ignore"] });
    const printed = await new Promise<Buffer>((resolve) => daemon.stdout!.once("data", resolve));
    const credentials = /Fingerprint=\S+ AdmissionCode=\S+/.exec(String(printed))![0];
    await this.muster(`witness set daemon Address=${client.addresses[0]!.ipv4}:${WITNESS_PORT} ${credentials}`);
  }

  /** The node that commands go to. */
  get asked(): string {
    return this.nodes.find((node) => this.lab.host(node).isOn && !this.away.has(node))!;
  }

  /** @param line without `muster`. It must succeed */
  muster(line: string): Promise<string> {
    return this.cluster.muster(this.asked, ...parseCommandLine(line));
  }

  try(line: string): ReturnType<LabHost["run"]> {
    return this.cluster.try(this.asked, ...parseCommandLine(line));
  }

  /** The same, with the warnings and the advice before the result. */
  async output(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.try(line);
    assert.equal(code, 0, `muster ${line}\n${stderr}`);
    return stderr + stdout;
  }

  /** @returns the message with which the command is refused */
  async refused(line: string): Promise<string> {
    return (await this.cluster.refused(this.asked, ...parseCommandLine(line))).message;
  }

  /** It must succeed. */
  async sh(node: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await this.lab.host(node).run(["sh", "-ec", script], { timeoutMs: 120_000 });
    assert.equal(code, 0, `${node}$ ${script}\n${stderr}`);
    return stdout.trim();
  }

  /** The words of `role create` that choose {@link PROGRAMS}. */
  async template(programs = PROGRAMS): Promise<string> {
    const version = /\) (\d+)/.exec(await this.sh(this.asked, `${programs}/postgres --version`))![1];
    return `--template postgresql-${version} Programs=${programs}`;
  }

  /** Creates the role with the primary on n1, and starts the writer. @param more words of the command */
  async createRole(more = "", replicas = this.nodes.length - 1, programs = PROGRAMS): Promise<void> {
    const where = `--address ${ADDRESS} --replicas ${replicas} --preferred-owners ${this.nodes.slice(0, replicas + 1)}`;
    await this.muster(`role create ${ROLE} ${where} ${await this.template(programs)} ${more}`);
    await this.startWriter();
  }

  async startWriter(): Promise<void> {
    await this.sql(await this.primary(), CREATE_LEDGER);
    await this.writeTo([ADDRESS]);
  }

  /** Starts the writer, which tries all these addresses all the time. */
  async writeTo(addresses: readonly string[]): Promise<void> {
    const command = [process.execPath, WRITER, addresses.join(), String(POSTGRESQL_PORT), PASSWORD, "3", "20"];
    const child = this.lab.client.spawn(command, { stdio: ["ignore", "pipe", "pipe"] });
    createInterface(child.stderr!).on("line", (line) => (this.lastError = line));
    createInterface(child.stdout!).on("line", (line) => {
      const [number = 0, atMs = 0] = line.split(" ").map(Number);
      this.writes.push({ number, atMs });
    });
    await this.untilWriting();
  }

  /** As the superuser, through the socket. @throws Error with the server's complaint */
  async sql(node: string, query: string): Promise<string> {
    const psql = [`${PROGRAMS}/psql`, "-XAtq", "-h", `${runtimeDirectory(POSTGRESQL_PORT)}/socket`, "-c", query];
    const user = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups", "env", "-C", "/"];
    const { code, stdout, stderr } = await this.lab.host(node).run([...user, ...psql], { timeoutMs: 60_000 });
    if (code !== 0) throw new Error(`${node}: ${query}: ${stderr}`);
    return stdout.trim();
  }

  /** As the application, from the client's host. */
  ask(address: string, query: string, tls = "sslmode=require"): ReturnType<LabHost["run"]> {
    const url = `postgresql://app:${PASSWORD}@${address}/postgres?${tls}&connect_timeout=2`;
    return this.lab.client.run([`${PROGRAMS}/psql`, "-XAtq", url, "-c", query], { timeoutMs: 60_000 });
  }

  role(name = ROLE): Promise<GroupView> {
    return this.cluster.group(this.asked, encodeURIComponent(name));
  }

  /** Waits until there is one, with its address. */
  async primary({ notOn }: { readonly notOn?: string } = {}): Promise<string> {
    const name = encodeURIComponent(`${ROLE}#primary`);
    return (await this.cluster.untilOnline(this.asked, name, notOn === undefined ? {} : { notOn })).ownerNode!;
  }

  /** Until commits wait for exactly so many replicas, each of which is complete in the log. */
  async untilComplete(replicas = this.nodes.length - 1): Promise<void> {
    let seen = "";
    const holds = async (): Promise<boolean> => {
      seen = await this.sql(
        await this.primary(),
        "select count(*) from pg_stat_replication where sync_state = 'sync'",
      ).catch(String);
      return seen === String(replicas) && (await this.promotable()).length === replicas;
    };
    await until(() => `${replicas} replicas are complete (synchronous: ${seen})`, holds, { everyMs: 200 });
  }

  /** The other nodes to which the primary could move now. */
  async promotable(): Promise<string[]> {
    const { nodes } = await this.cluster
      .api(this.asked)
      .get<{ nodes: { node: string; canHost: boolean; isOwner: boolean }[] }>(`/v1/groups/${ROLE}%23primary/why`);
    return nodes.filter(({ canHost, isOwner }) => canHost && !isOwner).map(({ node }) => node);
  }

  /** Until a write that begins after this call has been acknowledged. */
  async untilWriting(): Promise<void> {
    const count = this.writes.length;
    await until(
      () => `the client writes (${this.lastError})`,
      () => this.writes.length > count + 10,
    );
  }

  /** The longest time without an acknowledgement since then. */
  longestGapMs(sinceMs: number): number {
    const times = [sinceMs, ...this.writes.map(({ atMs }) => atMs).filter((atMs) => atMs > sinceMs), Date.now()];
    return times.reduce((longest, atMs, index) => Math.max(longest, atMs - (times[index - 1] ?? atMs)), 0);
  }

  /** Reads every acknowledged row back. */
  async checkWrites(address = ADDRESS): Promise<void> {
    const acknowledged = this.writes.map(({ number }) => number);
    let stored = new Set<number>();
    await until("the role returns its data", async () => {
      const { code, stdout } = await this.ask(address, "select id from ledger");
      stored = new Set(stdout.split("\n").map(Number));
      return code === 0;
    });
    checkSafety("lost write", () =>
      assert.deepEqual(
        acknowledged.filter((number) => !stored.has(number)),
        [],
        "acknowledged rows are lost",
      ),
    );
  }

  /** Runs a fault, waits until the client writes again, reports its longest wait, and reads all its rows back. */
  async step(t: TestContext, title: string, body: () => Promise<void>): Promise<void> {
    const sinceMs = Date.now();
    await body();
    await this.untilWriting();
    t.diagnostic(`${title}: longest wait ${this.longestGapMs(sinceMs)} ms, of ${Date.now() - sinceMs} ms`);
    await this.checkWrites();
  }

  /** It changes with every promotion. */
  async timeline(): Promise<number> {
    const file = await this.sql(await this.primary(), "select pg_walfile_name(pg_current_wal_lsn())");
    return Number.parseInt(file.slice(0, 8), 16);
  }

  /** Sets properties of the role's server. */
  async set(pairs: string): Promise<void> {
    await this.muster(`resource set '${ROLE} database' ${pairs}`);
  }

  /** The lines that the member on a node has written about its own steps. */
  async steps(node: string): Promise<string[]> {
    const lines = await this.sh(node, "cat /var/lib/muster/output/*.log | sort");
    return lines.split("\n").flatMap((line) => /\[muster\] (.*)/.exec(line)?.[1] ?? []);
  }

  /** Until the role shows a condition with this text. */
  async untilCondition(pattern: RegExp): Promise<void> {
    let texts: string[] = [];
    const holds = async (): Promise<boolean> => {
      texts = ((await this.role()).conditions ?? []).map(({ text }) => text);
      return texts.some((text) => pattern.test(text));
    };
    await until(() => `a condition matches ${pattern}: ${texts.join(" ")}`, holds, { everyMs: 200 });
  }

  /** Drops replication to and from the node, but neither heartbeats nor clients. */
  async blockReplication(node: string): Promise<void> {
    const others = "ip saddr { 10.77.0.1-10.77.0.9, 10.78.0.1-10.78.0.9 }";
    await this.sh(
      node,
      `nft '${BLOCK} ${others} tcp sport 5432 drop; add rule inet trap in ${others} tcp dport 5432 drop'`,
    );
  }

  async unblockReplication(node: string): Promise<void> {
    await this.sh(node, "nft delete table inet trap");
  }

  async boot(node: string): Promise<void> {
    await this.lab.powerOn(node);
    await this.cluster.try(node, "node", "start");
  }
}
