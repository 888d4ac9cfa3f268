import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const ADDRESS = "127.0.31.1";
const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const sandbox = new Sandbox(ADDRESS);
let launcher: Launcher;

before(async () => {
  launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18311"] });
});
after(() => sandbox.dispose());

/** @returns the last line: "changed=1", and so on */
async function play(...more: readonly string[]): Promise<string> {
  const playbook = sandbox.path("playbook.yml");
  writeFileSync(
    playbook,
    `- hosts: all
  gather_facts: false
  roles:
    - role: muster
      muster_command: ${join(ROOT, "muster")}
      muster_configuration:
        name: ${launcher.name}
        roles:
          till:
            preferredOwners: [n2]
            resources:
              till-program:
                type: Generic Application
                properties: { CommandLine: sleep 1000000 }
`,
  );
  const child = spawn("ansible-playbook", ["-i", "localhost,", "-c", "local", playbook, ...more], {
    env: sandbox.environment({ ANSIBLE_ROLES_PATH: join(ROOT, "packaging", "ansible"), ANSIBLE_NOCOLOR: "1" }),
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data: Buffer) => (output += data.toString()));
  const code = await new Promise((resolve) => child.on("close", resolve));
  assert.equal(code, 0, output);
  return output.trim().split("\n").at(-1)!;
}

test("a playbook makes the cluster what it says, and changes nothing when it is so", async () => {
  assert.match(await play("--check"), /changed=1 .*failed=0/);
  assert.equal((await launcher.muster("role", "show", "till")).exitCode, 105);
  assert.match(await play(), /changed=1 .*failed=0/);
  await until("the new role is online", async () => (await launcher.group("till")).state === "Online");
  assert.match(await play(), /changed=0 .*failed=0/);
});
