import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { musterPackage } from "../../../scripts/cached-packages.ts";
import type { Lab } from "../../../src/lab/lab.ts";
import { sh } from "../../support/sh.ts";
import { Repository } from "./repository.ts";
import { letIn } from "./ssh.ts";
import { withLab } from "./with-lab.ts";

const ROLES = fileURLToPath(new URL("../../../packaging/ansible", import.meta.url));
const RUN_LIMIT_MS = 900_000;
/** A reboot empties /run. */
const KEEP_SSHD = `cp -a /run/ssh /var/lib/lab-ssh
cat > /etc/systemd/system/lab-ssh.service <<END
[Service]
RuntimeDirectory=sshd
ExecStartPre=cp -a /var/lib/lab-ssh /run/ssh
ExecStart=/usr/sbin/sshd -D -f /run/ssh/sshd_config
[Install]
WantedBy=multi-user.target
END
systemctl enable lab-ssh`;

export interface Outcome {
  /** With -vvv. */
  readonly output: string;
  /** Without the lines of ssh, for a message. */
  readonly summary: string;
  /** Hosts with a change, and hosts that have failed or were unreachable. */
  readonly changed: readonly string[];
  readonly failed: readonly string[];
}

export interface Controller {
  readonly lab: Lab;
  readonly packageFile: string;
  /** Runs a playbook as root on the group `office`. @param hosts its members in order, with their variables */
  runPlaybook(hosts: Readonly<Record<string, object>>, tasks: object, ...options: readonly string[]): Promise<Outcome>;
}

/** Three hosts without Muster, which the client reaches over ssh. Their apt repository has Muster. */
export async function withController(body: (controller: Controller) => Promise<void>): Promise<void> {
  const packageFile = await musterPackage();
  const shared = mkdtempSync(join(tmpdir(), "muster-ansible-"));
  const logs = ["/var/lib/muster/output/*.log"];
  try {
    await withLab({ hosts: 3, hasSystemd: true, ownRoot: { packageFile }, visible: [shared], logs }, async (lab) => {
      const repository = new Repository(lab, join(shared, "repository"), packageFile);
      await repository.publish(1, ["muster"]);
      await repository.start();
      const reach: Record<string, object> = {};
      for (const host of lab.hosts) {
        await repository.useOn(host);
        const { address, options } = await letIn(lab, lab.client.name, host.name);
        await sh(host, "dpkg --purge muster && rm /run/ssh/bin/muster && ! command -v muster");
        await sh(host, KEEP_SSHD, { stopsAtError: true });
        reach[host.name] = { ansible_host: address, ansible_ssh_extra_args: `-o ${options.join(" -o ")}` };
      }
      await body({
        lab,
        packageFile,
        runPlaybook: (hosts, tasks, ...options) => {
          const all = Object.entries(hosts).map(([name, own]) => [name, { ...reach[name], ...own }]);
          writeFileSync(join(shared, "hosts.json"), JSON.stringify({ office: { hosts: Object.fromEntries(all) } }));
          writeFileSync(
            join(shared, "playbook.json"),
            JSON.stringify([{ hosts: "office", gather_facts: false, ...tasks }]),
          );
          return run(lab, ["-i", join(shared, "hosts.json"), join(shared, "playbook.json"), ...options]);
        },
      });
    });
  } finally {
    rmSync(shared, { recursive: true, force: true });
  }
}

async function run(lab: Lab, args: readonly string[]): Promise<Outcome> {
  const settings = Object.entries({
    HOME: "/run/ansible",
    ROLES_PATH: ROLES,
    PRIVATE_KEY_FILE: "/run/ssh/client",
    SSH_CONTROL_PATH_DIR: "/run/ansible",
    SSH_TRANSFER_METHOD: "piped",
    PIPELINING: "1",
    NOCOLOR: "1",
  }).map(([name, value]) => `ANSIBLE_${name}=${value}`);
  const command = ["env", "LC_ALL=C.UTF-8", ...settings, "ansible-playbook", "-vvv", ...args];
  const { stdout, stderr } = await lab.client.run(command, { timeoutMs: RUN_LIMIT_MS });
  const summary = `${stdout.match(/^(TASK|changed|fatal|failed|\w+ +: ok| {4}"msg").*/gm)?.join("\n")}\n${stderr}`;
  const recap = [...stdout.matchAll(/^(\w+) +: ok=.*/gm)];
  assert.notEqual(recap.length, 0, summary);
  const hostsWith = (count: RegExp): string[] => recap.filter(([line]) => count.test(line)).map(([, name]) => name!);
  return {
    output: stdout + stderr,
    summary,
    changed: hostsWith(/changed=[1-9]/),
    failed: hostsWith(/(failed|unreachable)=[1-9]/),
  };
}
