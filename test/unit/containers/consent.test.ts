import assert from "node:assert/strict";
import { test } from "node:test";
import { isConfinedOption, whyNoOption } from "../../../src/model/containers/options.ts";
import { nodeAccessOf } from "../../../src/model/containers/settings.ts";
import { volumePath } from "../../../src/model/storage/volumes.ts";
import { compose, open, web } from "./project.ts";

const OUTSIDE = {
  "../private/canary": "CANARY=1\n",
  link: { link: "../private" },
  "file-link": { link: "../private/canary" },
};

test("each key that gives access to the node needs consent, and is accepted with it", async () => {
  for (const key of [
    "privileged: true",
    "privileged: ${UNSET:-yes}",
    "<<: { privileged: true }",
    "network_mode: host",
    "pid: host",
    "ipc: host",
    "userns_mode: host",
    "devices: [/dev/null]",
    "cap_add: [sys_admin]",
    "cap_add: [CAP_SYS_MODULE]",
    "cap_add: ['CHOWN,ALL']",
    "security_opt: ['seccomp:unconfined']",
    "volumes: ['/run/example.sock:/example.sock']",
    "volumes: ['~/.ssh:/keys:ro']",
    "volumes: ['/etc/localtime:/etc/localtime']",
    "volumes: ['/etc/localtime/../hostname:/name:ro']",
    "volumes: [{ type: bind, source: /, target: /node }]",
  ]) {
    const file = await open({ text: web(key) });
    assert.match(file.refusals()[0] ?? "", /^line 4, services\.web\.\w+: it asks for /, key);
    assert.deepEqual(file.refusals(true), [], key);
  }
});

test("what acts only inside the container needs no consent", async () => {
  const keys = ["privileged: false", "cap_add: [NET_ADMIN]", "security_opt: ['no-new-privileges:true']"];
  const file = await open({ text: web(...keys, "volumes: ['/etc/localtime:/etc/localtime:ro']", "group_add: [33]") });
  assert.deepEqual(file.refusals(), []);
  assert.deepEqual(nodeAccessOf(file.container().values), []);
});

test("a path or a link that leaves the directory needs consent, whichever key has it", async (t) => {
  for (const path of ["../private/canary", "./link/canary", "./file-link", "${PWD}/../private/canary"])
    for (const text of [
      web(`volumes: ['${path}:/in:ro']`),
      web(`env_file: '${path}'`),
      web(`env_file: [{ path: '${path}', required: false }]`),
      `${web("secrets: [one]")}secrets: { one: { file: '${path}' } }`,
      `${web("configs: [one]")}configs: { one: { file: '${path}' } }`,
    ]) {
      const file = await compose(t, text, OUTSIDE);
      assert.match(file.refusals().join("\n"), /^line \d.*it asks for .*\/private\/canary/, text);
      assert.deepEqual(file.refusals(true), [], text);
    }
});

test("nothing outside of the directory is read without consent", async (t) => {
  const text = web("volumes: ['../private:/in:ro']", "env_file: ./file-link");
  for (const allowNodeAccess of [false, true]) {
    const { volumes, environment } = (await compose(t, text, OUTSIDE, { allowNodeAccess })).service();
    const isHashed = volumes[0]!.source.startsWith("files-");
    assert.deepEqual([isHashed, environment.has("CANARY")], [allowNodeAccess, allowNodeAccess]);
  }
});

test("a .env that is a link to another directory needs consent", async (t) => {
  const file = await compose(t, web(), { ...OUTSIDE, ".env": { link: "../private/canary" } });
  assert.match(file.refusals().join(), /^\.env: it asks for /);
});

test("a directory whose name only begins like that of the file is outside", async (t) => {
  const file = await compose(t, web("env_file: ../app2/env"), { "../app2/env": "A=1" });
  assert.match(file.refusals().join(), /it asks for /);
});

test("extends, include and a volume that is a bind mount are refused even with consent", async (t) => {
  const rest = "include: [../private/canary]\nvolumes: { data: { driver_opts: { o: bind, device: /etc } } }";
  const file = await compose(t, web("extends: { file: ../private/canary, service: a }") + rest, OUTSIDE);
  assert.deepEqual(
    file.refusals(true).map((line) => line.split(":")[0]),
    ["line 4, services.web.extends", "line 5, include", "line 6, volumes.data.driver_opts"],
  );
});

test("a pasted file reads no file of the node", async (t) => {
  const { top } = await compose(t, web(), OUTSIDE);
  const file = await open({ text: web(`env_file: ${top}/private/canary`) });
  assert.match(file.refusals(true).join(), /a pasted compose file has no /);
  assert.equal(file.service().environment.size, 0);
});

test("an image cannot be a path of the node", async () => {
  for (const image of ["oci-archive:/root/a.tar", "dir:/root/a", "docker-archive:../a.tar", "oci:a/b"]) {
    const file = await open({ text: `services: { web: { image: '${image}' } }` });
    assert.match(file.refusals(true).join(), /services\.web\.image/, image);
  }
});

test("no spelling of a limit replaces the mark of the role", async () => {
  for (const name of ["locks", "RLIMIT_LOCKS", "'nofile=64:64,locks'", "'host,nofile'"])
    assert.equal((await open({ text: web(`ulimits: { ${name}: 5 }`) })).refusals(true).length, 1, name);
});

test("real-time priority and the groups of the node's root need consent", async () => {
  for (const key of ["ulimits: { rtprio: 99 }", "ulimits: { nice: 40 }", "group_add: [keep-groups]"])
    assert.match((await open({ text: web(key) })).refusals().join(), /it asks for /, key);
});

test("the consent for a shared volume names the node's user ids, which come with it", async () => {
  const file = await open({ text: web(`volumes: ['${volumePath("media")}:/media']`) });
  assert.equal(file.container().values["NodeUsers"], 1);
  assert.match(file.refusals().join(), /the node's user ids/);
});

test("a link to the node's root or to the kernel's files is not copied, even with consent", async (t) => {
  const file = await compose(t, web("volumes: ['./root:/a']"), { root: { link: "/" } });
  assert.match(file.refusals(true).join(), /cannot be copied/);
  const kernel = await compose(t, web("volumes: ['./kernel:/a']"), { kernel: { link: "/proc/sys" } });
  assert.match(kernel.refusals(true).join(), /cannot be copied/);
});

test("options that leave the role or bypass a property are refused, and unknown ones count as access", () => {
  const leaving = ["-d", "--detach", "--cgroups=disabled", "--cgroup-parent=/", "--pod=a", "--restart=always"];
  const bypassing = ["--network=host", "--volume=/:/a", "--mount=type=bind", "--userns=host", "--pids-limit=0"];
  for (const option of [...leaving, ...bypassing, "--ulimit=host", "--shm-size 1g", "image"])
    assert.notEqual(whyNoOption(option), null, option);
  for (const option of ["--privileged", "--annotation=a=b", "--cgroupns=host", "--init-path=/a", "--of-tomorrow"])
    assert.deepEqual([whyNoOption(option), isConfinedOption(option)], [null, false], option);
  for (const option of ["--init", "--shm-size=1g", "--cap-drop=ALL", "--ulimit=memlock=-1:-1", "--tmpfs=/run"])
    assert.deepEqual([whyNoOption(option), isConfinedOption(option)], [null, true], option);
});
