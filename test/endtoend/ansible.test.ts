import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";

const ADDRESS = "127.0.31.1";
const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const sandbox = new Sandbox(ADDRESS);
let launcher: Launcher;

before(async () => {
  launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18311"] });
});
after(() => sandbox.dispose());

const SECRET = "tiger-4711";
const PROPERTIES = `CommandLine: sleep 1000000, Environment: [DB_PASSWORD=${SECRET}]`;

/**
 * Ansible's modules log through Python's syslog, or through systemd's module where that is installed. The playbook runs
 * in a mount namespace, in which the sockets of both lead to one that this reads.
 */
// Not for ShellCheck: Python.
const WITH_LOG = `
import os, socket, subprocess, sys, threading
log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
log.bind(sys.argv[1])
def copy():
    while message := log.recv(1 << 20):
        print("LOGGED", message, flush=True)
reader = threading.Thread(target=copy)
reader.start()
enter = """set -e; mkdir "$0.dev"; mount --rbind /dev "$0.dev"; mount -t tmpfs dev /dev
for name in "$0.dev"/*; do ln -s "$name" /dev; done; ln -sfn "$0" /dev/log
[ ! -e /run/systemd/journal/socket ] || mount --bind "$0" /run/systemd/journal/socket
exec "$@" """
code = subprocess.call(["unshare", "--map-current-user", "--keep-caps", "--mount", "sh", "-c", enter, *sys.argv[1:]])
log.sendto(b"", sys.argv[1])
reader.join()
os.rmdir(sys.argv[1] + ".dev")
os.remove(sys.argv[1])
sys.exit(code)`;

/** @returns its output, and what it has sent to the system log. Neither may have the secret */
async function run(properties = PROPERTIES, ...more: readonly string[]): Promise<string> {
  const playbook = sandbox.path("playbook.yml");
  writeFileSync(
    playbook,
    `- hosts: all
  gather_facts: false
  pre_tasks:
    - command: "true"
      changed_when: false
      check_mode: false
  roles:
    - role: muster
      muster_command: ${join(ROOT, "muster")}
      muster_configuration:
        name: ${launcher.name}
        roles:
          till:
            preferred-owners: [n2]
            resources:
              till-program:
                type: Generic Application
                properties: { ${properties} }
`,
  );
  const args = ["ansible-playbook", "-vvv", "-i", "localhost,", "-c", "local", playbook, ...more];
  const child = spawn("python3", ["-c", WITH_LOG, sandbox.path("log"), ...args], {
    env: sandbox.environment({ ANSIBLE_ROLES_PATH: join(ROOT, "packaging", "ansible"), ANSIBLE_NOCOLOR: "1" }),
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data: Buffer) => (output += data.toString()));
  const code = await new Promise((resolve) => child.on("close", resolve));
  assert.equal(code === 0, /failed=0/.test(output), output);
  assert.match(output, /LOGGED .*Invoked with/, "the system log is not captured");
  assert.deepEqual(
    output.split("\n").filter((line) => line.includes(SECRET)),
    [],
  );
  return output;
}

test("a playbook brings the cluster to the state it describes, and changes nothing the second time", async () => {
  const checked = await run(PROPERTIES, "--check", "--diff");
  assert.match(checked, /changed=1 .*failed=0/);
  assert.match(checked, /muster resource create till-program .*DB_PASSWORD=\(set\)/);
  assert.equal((await launcher.muster("role", "show", "till")).exitCode, 105);
  assert.match(await run(), /changed=1 .*failed=0/);
  assert.equal((await launcher.group("till")).state, "Online");
  assert.match(await run(), /changed=0 .*failed=0/);
});

test("a playbook fails while a restart is pending, and restarts the resource if it is allowed to", async () => {
  const other = `CommandLine: sleep 2000000, Environment: [DB_PASSWORD=${SECRET}-3]`;
  const stored = await run(other);
  assert.match(stored, /changed=1 .*failed=1/);
  assert.match(stored, /Restart pending: CommandLine sleep 1000000 .* sleep 2000000[^]*set muster_restart: true/);
  const restarted = await run(other, "-e", "muster_restart=true");
  assert.match(restarted, /"muster resource restart till-program"[^]*changed=1 .*failed=0/);
  assert.equal((await launcher.group("till")).restartPending, undefined);
});

test("a playbook fails if a role does not stay online, also when it changes nothing", async () => {
  const exits = "CommandLine: /bin/false, RestartAction: 0";
  assert.match(await run(exits, "-e", "muster_restart=true"), /changed=1 .*failed=1/);
  const again = await run(exits);
  assert.match(again, /changed=0 .*failed=1/);
  assert.match(again, /till.*exit/);
});

test("a playbook shows why a configuration is refused, without its secrets", async () => {
  for (const [properties, reason] of [
    [`CommandLine: sleep 1, Enviroment: [DB_PASSWORD=${SECRET}]`, /"msg": .*Enviroment/],
    [`CommandLine: sleep 1, Environment: [${SECRET}]`, /"msg": .*Environment/],
    [`CommandLine: no-such-program, Environment: [DB_PASSWORD=${SECRET}-2]`, /"msg": .*no-such-program/],
  ] as const) {
    const output = await run(properties);
    assert.match(output, /failed=1/);
    assert.match(output, reason);
  }
});
