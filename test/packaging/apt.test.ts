import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { signingKey, writeRepository } from "../../scripts/apt-repository.ts";
import { writeInstaller } from "../../scripts/packages.ts";
import { METAPACKAGES } from "../../src/model/metapackages.ts";
import { freePort } from "../support/free-port.ts";
import { until } from "../support/until.ts";
import { blocksOf, runExamples } from "../tutorials/examples.ts";
import type { Shell } from "../tutorials/examples.ts";
import { asReader, HOSTS, TWO_SERVERS } from "../tutorials/two-servers.ts";
import { buildPackages, CODENAMES, LIMIT_MS, makeRoot, reason, start, systemIn } from "./debian.ts";
import type { System } from "./debian.ts";
import { removeAtEnd } from "./remove-at-end.ts";

/** The signed repository behind nginx, and fresh Debian 12 and 13 that install from it as the pages describe. */

const INSTALL = "docs/how-to/install.md";
const REPOSITORY = "docs/how-to/apt-repository.md";
const URL_OF_PAGES = "https://apt.example.org/muster";
const SOURCES = "/etc/apt/sources.list.d/muster.sources";
/** Not taken from the declaration, which this checks. */
const CONFLICTING =
  /^(corosync|ctdb|drbd|nfs-ganesha|nfs-(kernel-)?server|nmbd?|postgresql|rpcbind|samba|smbd?)\b.*\.(service|socket)$/;

const base = mkdtempSync(join(tmpdir(), "muster-apt-test-"));
const served = join(base, "www");
const repository = join(served, "muster");
const unsigned = join(base, "muster-packages");
let origin = "";
let server: ReturnType<typeof start> | undefined;
process.env["GNUPGHOME"] = join(base, "keys");

after(() => {
  server?.kill();
  if (reason === false) execFileSync("gpgconf", ["--kill", "all"]);
});
after(removeAtEnd(base));

function createKey(name: string, usage = "sign", expiry = "never", ...options: string[]): void {
  const args = ["--batch", "--passphrase=", ...options, "--quick-generate-key", name, "ed25519", usage, expiry];
  execFileSync("gpg", args, { stdio: "pipe" });
}

async function serve(): Promise<void> {
  const address = `127.0.0.1:${await freePort()}`;
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${base}/nginx;`);
  writeFileSync(
    join(base, "nginx.conf"),
    `daemon off; master_process off; pid ${base}/nginx.pid; events {}
    http { access_log off; ${paths.join(" ")} server { listen ${address}; root ${served}; } }`,
  );
  server = start("/usr/sbin/nginx", ["-e", "stderr", "-c", join(base, "nginx.conf")], 8 * LIMIT_MS);
  origin = `http://${address}`;
  await until("nginx answers", () => fetch(origin).then(Boolean, () => false));
}

describe("the apt repository", { skip: reason }, () => {
  before(async () => {
    mkdirSync(process.env["GNUPGHOME"]!, { mode: 0o700 });
    mkdirSync(repository, { recursive: true });
    await buildPackages(repository);
    cpSync(repository, unsigned, { recursive: true });
    writeInstaller(unsigned);
    await serve();
  });

  test("is signed with the only key that can sign, or the one that is named", () => {
    assert.throws(() => signingKey(), /no key.*gpg --quick-generate-key/);
    createKey("Expired", "sign", "1d", "--faked-system-time=20200101T000000");
    createKey("Certifier", "cert");
    createKey("Releaser");
    const key = signingKey();
    createKey("Stranger");
    assert.throws(() => signingKey(), /^Error: --key: .*several/);
    assert.throws(() => signingKey("Expired"), /^Error: --key: .*no key 'Expired'/);
    assert.equal(signingKey("Releaser"), key);
    cpSync(repository, join(served, "forged"), { recursive: true });
    writeRepository(join(served, "forged"), { url: `${origin}/forged`, key: signingKey("Stranger") });
    cpSync(repository, join(served, "later"), { recursive: true });
    createKey("Successor");
    const nextKey = signingKey("Successor");
    writeRepository(join(served, "later"), { url: `${origin}/later`, key: nextKey, validDays: 1 });
    writeRepository(repository, { url: `${origin}/muster`, key, nextKey });
    const check = "gpg --verify SHA256SUMS.asc SHA256SUMS && sha256sum --check SHA256SUMS";
    assert.match(execFileSync("sh", ["-c", check], { cwd: repository, stdio: "pipe" }).toString(), /keyring_.*: OK/);
    assert.match(readFileSync(join(served, "later/dists/stable/InRelease"), "utf8"), /^Valid-Until: /m);
    for (const file of ["muster.asc", "muster.sources"])
      assert.deepEqual(readFileSync(join(repository, file), "utf8").match(/BEGIN PGP \w+/g), ["BEGIN PGP PUBLIC"]);
  });

  test("has the same packages when they are built again", async () => {
    const again = mkdtempSync(join(base, "again-"));
    await buildPackages(again);
    for (const file of globSync("*.deb", { cwd: unsigned }))
      assert.ok(readFileSync(join(again, file)).equals(readFileSync(join(repository, file))), file);
    rmSync(again, { recursive: true });
  });

  for (const codename of CODENAMES)
    describe(`on Debian ${codename}`, { timeout: 4 * LIMIT_MS }, () => testOn(codename));
});

function testOn(codename: string): void {
  const root = join(base, codename);
  const system = systemIn(root);
  const { inside, succeedInside, has, wanted } = system;
  const online = async (script: string): Promise<string> =>
    (await succeedInside(`exec 2>&1; ${script}`, "machine")).stdout;
  const follow = (page: string, heading: string): Promise<string> =>
    online(`cd /root\n${blocksOf(page, "sh", [heading]).join("").replaceAll(URL_OF_PAGES, `${origin}/muster`)}`);
  const enabled = (): string[] =>
    globSync("etc/systemd/system/*.target.wants/*", { cwd: root }).map((path) => basename(path));

  before(async () => {
    await makeRoot(codename, root);
    writeFileSync(join(root, "etc/apt/apt.conf.d/yes"), 'APT::Get::Assume-Yes "true"; Dpkg::Use-Pty "false";\n');
    // What a standard installation has.
    await online("apt-get install --no-install-recommends systemd systemd-sysv dbus wget");
  });
  after(() => rmSync(root, { recursive: true, force: true }));

  test("is added by its keyring package, which trusts the next key and no other", async () => {
    // As on a machine that was installed from release 0.5.0.
    cpSync(join(repository, "muster.sources"), join(root, SOURCES));
    await online("apt-get update");
    assert.doesNotMatch(await follow(REPOSITORY, "Add the repository to each machine"), /^[WE]: /m);
    assert.match(await online("apt-cache policy muster"), new RegExp(`${origin}/muster stable`));
    const sources = readFileSync(join(root, SOURCES), "utf8");
    assert.match(sources, /^Signed-By: \/usr\/share\/keyrings\//m);
    const updateFrom = (name: string): ReturnType<typeof inside> => {
      writeFileSync(join(root, SOURCES), sources.replace(`${origin}/muster`, `${origin}/${name}`));
      return inside("apt-get update --error-on=any", "machine");
    };
    assert.equal((await updateFrom("later")).status, 0);
    assert.match((await updateFrom("forged")).stderr, /forged stable InRelease' is not signed/);
    await online("apt-get purge muster; apt-get remove muster-archive-keyring; apt-get update --error-on=any");
  });

  test("is not needed for the installation that the guide begins with, which prints no warning", async () => {
    const copy = join(root, "root/muster-packages");
    cpSync(unsigned, copy, { recursive: true });
    truncateSync(join(copy, globSync("muster_*.deb", { cwd: copy })[0]!), 1_000);
    assert.match((await inside("/root/muster-packages/install")).stderr, /incomplete or damaged/);
    cpSync(unsigned, copy, { recursive: true });
    assert.doesNotMatch(await follow(INSTALL, "Install the packages"), /^[WEN]: /m);
    assert.match((await succeedInside("muster --version")).stdout, /^\d+\.\d+\.\d+/);
  });

  test("installs what the tutorial needs, and leaves no conflicting service enabled", async () => {
    const output = await follow(TWO_SERVERS, "Install");
    assert.match(output, /postgresql\.service.* disabled/);
    assert.doesNotMatch(output, /left alone/);
    for (const program of ["sbin/drbdsetup", "sbin/rpc.nfsd", "bin/qemu-img", "bin/pg_ctlcluster", "bin/restic"])
      assert.ok(has(`/usr/${program}`), program);
    assert.deepEqual(
      enabled().filter((unit) => CONFLICTING.test(unit)),
      [],
    );
  });

  test("forms the tutorial's cluster with its witness, and backs it up", () =>
    withHosts(system, HOSTS, async (shell) => {
      // A lab starts no service of its machine.
      await succeedOn(shell, "witness", "systemctl start ssh");
      const headings = ["Prepare the witness", "Form the cluster", "Back up every night"];
      // The page shows the backup of a guest, which these hosts do not have.
      const except = "muster backup run";
      await runExamples(TWO_SERVERS, asReader(shell), headings, { except });
      assert.match(await succeedOn(shell, "n1", except), /Done: Make the backup of the configuration/);
      assert.match(await succeedOn(shell, "n2", "muster backup list"), /vault/);
    }));

  test("stops the services that it has brought, and not one that was running", async () => {
    await online(`apt-get purge muster-postgresql postgresql-common
      apt-get install --download-only muster-file-server muster-postgresql`);
    await withHosts(system, ["n1", "n2"], async (shell) => {
      // These hosts have no network. With --no-download, apt cannot use the installer's source, which is a directory.
      const install = (names: string): string => `DEBIAN_FRONTEND=noninteractive apt-get install ${names}`;
      const running = async (host: string): Promise<string[]> =>
        (await succeedOn(shell, host, "systemctl list-units --plain --no-legend --state=running,exited,failed"))
          .split(/\s+/)
          .filter((unit) => CONFLICTING.test(unit));
      const output = await succeedOn(shell, "n1", install("muster-file-server muster-postgresql"));
      assert.match(output, /smbd\.service.* disabled/);
      assert.doesNotMatch(output, /left alone/);
      // PostgreSQL's servers stop after the unit that they are part of.
      await until(
        "no port is taken",
        async () => !/:(111|445|2049|4379|5432) /.test(await succeedOn(shell, "n1", "ss -Hltn")),
      );
      assert.deepEqual(await running("n1"), []);
      // It runs with the configuration that it came with, and is not even enabled.
      await succeedOn(shell, "n2", `${install("postgresql")}; systemctl disable postgresql`);
      assert.match(await succeedOn(shell, "n2", install("muster-postgresql")), /postgresql\.service was left alone/);
      await succeedOn(shell, "n2", "pg_isready");
    });
  });

  test("leaves a service enabled that was installed before, also in an upgrade", async () => {
    await online("apt-get install samba");
    assert.match(
      await online(`apt-get install ${Object.keys(METAPACKAGES).join(" ")}`),
      /smbd\.service was left alone/,
    );
    await online("systemctl enable postgresql; apt-get install --reinstall muster-postgresql");
    assert.ok(wanted("smbd.service") && wanted("postgresql.service"));
    assert.deepEqual(
      enabled().filter((unit) => CONFLICTING.test(unit) && !/^(smb|nmb|samba|postgresql)/.test(unit)),
      [],
    );
  });

  test("is purged with its metapackages", async () => {
    await online("apt-get purge muster");
    assert.doesNotMatch((await succeedInside("dpkg --list")).stdout, /muster/);
    assert.deepEqual(globSync(["usr/{lib,share/doc}/muster*", "var/lib/dpkg/info/muster*"], { cwd: root }), []);
  });
}

/** Runs the body with a lab in the system, whose hosts boot its systemd. */
function withHosts(
  { whileUp }: System,
  hosts: readonly string[],
  body: (shell: Shell) => Promise<void>,
): Promise<void> {
  return whileUp(async (run) => {
    const lab = (verb: string, ...args: string[]): ReturnType<typeof run> =>
      run("muster", "lab", verb, "--name", `apt${process.pid}`, ...args);
    try {
      const up = await lab("up", "--own-root", "--no-cluster", "--names", hosts.join());
      assert.equal(up.status, 0, up.stderr);
      await body(async (command, host) => {
        const { status, ...output } = await lab("run", host, "--", "sh", "-ec", command);
        return { code: status, ...output };
      });
    } finally {
      await lab("down");
    }
  });
}

async function succeedOn(shell: Shell, host: string, command: string): Promise<string> {
  const { code, stdout } = await shell(`exec 2>&1; ${command}`, host);
  assert.equal(code, 0, `${host}# ${command}\n${stdout}`);
  return stdout;
}
