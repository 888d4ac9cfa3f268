import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { describeDisks, describeResources, describeRoles } from "../../../src/core/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { POSTGRESQL_SWITCHOVER } from "../../../src/model/replicas/postgresql.ts";
import { IMAGE, openFileSite } from "./file-site.ts";
import type { FileSite } from "./file-site.ts";

/** The cluster file where it meets other features, odd names, and callers that it must not trust. */

const POOLS = "pools: {main: {devices: [n1:/dev/sdd, n2:/dev/sdd]}}\n";
const ORDERS = "template: postgresql-15, replicas: 1, address: 192.0.2.71";
const GUEST = "image: /srv/debian.qcow2, size: 64M, memory: 64M";

const disksOf = ({ facade }: FileSite): string[] => describeDisks(facade.state()).map(({ name }) => name);
const rolesOf = ({ facade }: FileSite): string[] => describeRoles(facade.state()).map(({ name }) => name);

/** All that `diff` prints, or its mistakes. */
const outputOf = (site: FileSite, text: string, options = ""): Promise<string> =>
  site.run(`cluster diff ${site.write("cluster.yaml", text)} ${options}`).catch((error: Error) => error.message);

test("a name after --erase stands for one object", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}volumes: {data: {size: 32M}}\nroles: {data: {program: /bin/a, size: 32M}}`);
  assert.match(await site.refused("roles: {}", "--delete --erase data"), /--erase role:data.*--erase volume:data/);
  await site.apply("roles: {}", "--delete --erase role:data");
  assert.deepEqual(disksOf(site), ["data"]);
});

test("a stopped database that lacks its switchover resource is not created again", async () => {
  const site = await openFileSite();
  const text = `roles: {orders: {${ORDERS}}}`;
  await site.apply(text);
  const { name } = describeResources(site.facade.state()).find(({ type }) => type === POSTGRESQL_SWITCHOVER)!;
  await site.run("role stop orders --no-wait");
  await site.facade.command({ verb: "resource.delete", resource: name, force: true }, 0);
  assert.doesNotMatch(await outputOf(site, text), /role delete/);
  assert.deepEqual(await site.steps(await site.exported()), []);
});

test("a stopped role keeps its rules and its backups when the file gives it an image", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}roles: {a: {address: 192.0.2.60, size: 32M, online: false}, b: {unit: b}}
rules: {apart: {type: different-node, roles: [a, b]}}
backups: {targets: {nas: {repository: /srv/b, password: open}}, jobs: {nightly: {roles: [a]}}}`);
  assert.doesNotMatch(
    await outputOf(site, `roles: {a: {address: 192.0.2.60, size: 32M, image: ${IMAGE}}}`),
    /^muster role delete/m,
  );
});

test("a file with a name keeps its meaning when its last role is removed", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}vms: {web: {${GUEST}}}`);
  await site.apply("name: office\nroles: {a: {unit: a}}");
  assert.deepEqual(
    (await site.steps("name: office\nroles: {}", "--delete")).map((line) => line.split(" ").slice(1, 4).join(" ")),
    ["role delete a"],
  );
});

test("a reader gets no secret, and starts no agent on a node", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}roles:
  shop: {program: /srv/shop --password=sesame, properties: {Environment: {TOKEN: sesame}}}
  files: {template: file-server, size: 32M, address: 192.0.2.61, users: {bob: {password: sesame}}}
  san:
    template: iscsi-target
    size: 32M
    address: 192.0.2.62
    iscsi-targets: {t: {chap-user: u, chap-secret: sesame-sesame-1}}
alerts: {chat: {to: "https://example.org/hook/sesame?key=sesame"}}
backups: {targets: {nas: {repository: /srv/b, password: sesame, environment-file: {text: KEY=sesame}}}}
users: {guest: {access: read}}`);
  const { token } = await site.client.send<{ token: string }>("POST", "/v1/users/guest/token", { body: {} });
  const guest = new ClusterClient({ url: site.url, token });
  const planOf = (file: object) => guest.send("POST", "/v1/file/plans", { body: { file, delete: true } });
  const exported = await guest.get<{ file: object }>("/v1/file");
  const answers = [
    exported,
    await planOf(exported.file),
    await planOf({ roles: { files: { template: "file-server", sizeBytes: 2 ** 25, users: {} }, shop: {} } }),
  ];
  assert.doesNotMatch(JSON.stringify(answers), /sesame|sealed:/);
  let started = 0;
  site.facade.registrationOf = async () => (started++, null);
  await planOf({ roles: { a: { agent: "heartbeat:Dummy" } } });
  assert.equal(started, 0);
});

test("no secret is printed with a step or a mistake", async () => {
  const site = await openFileSite();
  site.write("secret", "sesame, open = now\n");
  const printed = [];
  for (const text of [
    "roles: {a: {program: /bin/a, properties: {Environment: {CODE: {file: secret}}}}}",
    "roles: {a: {program: /bin/a, properties: {HealthCheckCommand: {file: secret}}}}",
    "roles: {a: {program: /bin/a, properties: {StopTimeout: {file: secret}}}}",
    `roles: {a: {program: "/bin/a --password 'sesame"}}`,
    "roles: {a: {resources: {b: {type: Generic Application, properties: {CommandLine: {file: secret}}}}}}",
    `roles: {a: {${ORDERS}, properties: {Settings: {application_name: {file: secret}}}}}`,
    "roles: {a: {program: /bin/a, properties: {Description: {file: secret}}}}",
    "alerts: {chat: {to: {file: secret}}}",
    "alerts: {chat: {to: https://example.org/hook/sesame}}",
    "properties: {SmtpPassword: {file: secret}}",
    "backups: {targets: {nas: {repository: 'rest:https://me:sesame@example.org/a', password: a}}}",
    "backups: {targets: {nas: {repository: /b, password: a}}, jobs: {j: {all: true, before: dump --password=sesame}}}",
  ])
    printed.push(await outputOf(site, text), await outputOf(site, text, "--json"));
  assert.deepEqual(
    printed.filter((output) => output.includes("sesame")),
    [],
  );
});

test("a text that looks like a number stays as it is written", async () => {
  const site = await openFileSite();
  await site.apply(`backups: {targets: {nas: {repository: /srv/b, password: 0012345e3}}}
roles: {a: {program: [/bin/a, 007], properties: {Environment: {TAG: 1.10, DEBUG: True}}}}`);
  const { password } = await site.client.procedure("backup target password", { target: "nas" });
  assert.equal(password, "0012345e3");
  assert.match(await site.exported(), /\/bin\/a 007[^]*TAG=1\.10, DEBUG=True/);
});

test("an edited line is never ignored in silence", async () => {
  const site = await openFileSite();
  const text = `${POOLS}disks: {d: {size: 32M}}
vms: {web: {${GUEST}, kernel: /boot/one, append: quiet,
  ssh-key: {text: ssh-ed25519 AAAAIA}, disks: [/srv/more.qcow2]}}`;
  await site.apply(text);
  const ignored = [];
  for (const [from, to] of [
    ["/boot/one", "/boot/two"],
    ["quiet", "debug"],
    ["d: {size: 32M", "d: {size: 32M, network: nowhere"],
    ["d: {size: 32M", "d: {size: 32M, nodes: [n3]"],
    [", disks: [/srv/more.qcow2]", ""],
    ["AAAAIA", "AAAAIB"],
  ] as const)
    if ((await outputOf(site, text.replace(from, to), "--delete")).startsWith("The cluster matches the file"))
      ignored.push(`${from} → ${to}`);
  assert.deepEqual(ignored, []);
});

test("odd names are names like any other", async () => {
  for (const name of ["toString", "a.b c"]) {
    const site = await openFileSite();
    const text = `${POOLS}disks: {${name} 2: {size: 32M}}
roles: {${name}: {program: /bin/a, size: 32M,
  resources: {${name}: {type: Generic Service, properties: {ServiceName: b}}}}}
rules: {${name}: {type: same-node, roles: [${name}]}}`;
    await site.apply(text);
    assert.ok(rolesOf(site).includes(name));
    assert.deepEqual(await site.steps(await site.exported(), "--delete"), []);
    assert.deepEqual(await site.steps(text.replaceAll(name, name.toUpperCase()), "--delete"), []);
  }
  const site = await openFileSite();
  assert.match(await site.refused("roles: {__proto__: {program: /bin/a}}"), /1:9: roles.__proto__/);
});

test("a database gets a read address after a hold, and keeps it under another name", async () => {
  const site = await openFileSite();
  await site.apply(`roles: {orders: {${ORDERS}}}`);
  const keys = `${ORDERS}, read-address: 192.0.2.72`;
  await site.run("cluster hold --no-wait");
  assert.match(await site.refused(`roles: {orders: {${keys}}}`), /on hold/);
  await site.run("cluster release");
  await site.apply(`roles: {orders: {${keys}}}`);
  const renamed = `roles: {sales: {renamed-from: orders, ${keys}}}`;
  assert.doesNotMatch(await site.apply(renamed, "--delete"), /delete|create/);
  assert.deepEqual(await site.steps(await site.exported(), "--delete"), []);
  await site.apply(`roles: {sales: {${ORDERS}}}`, "--delete");
  assert.deepEqual(rolesOf(site), ["sales"]);
});

test("the name of a guest does not erase the disk that a role of that name has left", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}disks: {web-data: {size: 32M}}\nvms: {web: {${GUEST}}}`);
  assert.match(await site.refused("vms: {}", "--delete --erase web"), /--erase vm:web, --erase role:web/);
  assert.match(await site.refused("roles: {web: {unit: a}}", "--delete"), /it is a virtual machine/);
  await site.apply("vms: {}", "--delete --erase vm:web");
  assert.ok(disksOf(site).includes("web-data"));
});

test("a mistake that only the cluster finds has its place", async () => {
  const site = await openFileSite();
  const withResource = (keys: string): string => `roles:\n  a.b: {resources: {c: {${keys}}}}`;
  const service = "type: Generic Service, properties: {ServiceName: c}";
  await site.apply(withResource(service));
  assert.match(await site.refused(withResource(`${service}, needs: '['`)), /:2:\d+: roles.a.b.*not understood/);
  assert.match(await site.refused(withResource("type: Generic Script")), /:2:\d+: roles.a.b.resources.c.type: it is a/);
  assert.match(await site.refused("nodes: {n9: {}}"), /:1:9: nodes.n9: /);
});

test("a database whose creation was interrupted before it had a primary is created again", async () => {
  const site = await openFileSite();
  const text = `roles: {orders: {${ORDERS}}}`;
  const send = site.facade.command;
  site.facade.command = async (command, ...rest) => {
    if (/^(replica.choose|group.delete)$/.test(command.verb))
      throw new MusterError("MUSTER_NO_QUORUM", { reason: "-" });
    return send(command, ...rest);
  };
  await assert.rejects(site.apply(text));
  site.facade.command = send;
  assert.match(await site.apply(text), /its creation was not finished/);
});

test("the order of a map is no change", async () => {
  const site = await openFileSite();
  const fileOf = (pairs: string): string => `roles: {a: {program: /bin/a, properties: {Environment: {${pairs}}}}}`;
  await site.apply(fileOf("TZ: UTC, TOKEN: sesame, LANG: C"));
  assert.deepEqual(await site.steps(fileOf("LANG: C, TOKEN: sesame, TZ: UTC")), []);
});

test("a secret that is missing is named, and so is a reference that an export drops", async () => {
  const site = await openFileSite();
  site.write("secret", "sesame\n");
  const fileOf = (pairs: string): string => `roles: {a: {program: /bin/a, properties: {Environment: {${pairs}}}}}`;
  assert.match(await site.refused(fileOf("CODE: {file: typo}")), /There is no file typo/);
  await site.apply(fileOf("CODE: {file: secret}"));
  assert.match(await site.refused(fileOf("CODE: {file: secret}, MORE: {file: typo}")), /There is no file typo/);
  const path = site.write("cluster.yaml", fileOf("CODE: {file: secret}"));
  assert.match(await site.run("role rename a b", `cluster export ${path}`), /no longer has { file: secret }/);
});

test("a plan shows when --erase erases nothing, and when a user gets more rights", async () => {
  const site = await openFileSite();
  const users = (keys: string): string => `users: {ops: {access: operate${keys}}}`;
  await site.apply(`roles: {orders: {${ORDERS}}}\n${users(", roles: [orders]")}`);
  assert.match(await site.refused(users("")), /may operate only orders.*roles: all/s);
  assert.match(await site.refused("users: {ops: {access: full, roles: [orders]}}"), /only to operate access/);
  const output = await outputOf(site, `roles: {}\n${users(", roles: all")}`, "--delete --erase orders");
  assert.match(output, /Nothing of 'orders' is erased/);
  assert.match(output, /rights to ALL roles/);
});

test("a file does not admit more users of a directory by omitting a limit", async () => {
  const site = await openFileSite();
  const realms = (keys: string): string => `realms: {corp: {type: ldap, url: "ldaps://ldap.example.org"${keys}}}`;
  await site.apply(realms(', user-filter: "(ou=staff)"'));
  assert.match(await site.refused(realms("")), /user-filter: ""/);
  await site.apply(realms(', user-filter: ""'));
  await site.apply(realms(""));
});

test("a new database can have another name for its server", async () => {
  const site = await openFileSite();
  await site.apply(`roles: {orders: {${ORDERS}, resources: {server: {renamed-from: orders database}}}}`);
  assert.equal((await site.client.ask("resource show", "server")).type, "PostgreSQL Server");
});

test("apply does not start a role that a running restore has stopped", async () => {
  const site = await openFileSite();
  const text = "roles: {a: {unit: a}}";
  await site.apply(text);
  const about = { node: "n1", incarnation: 1, token: "t" };
  await site.facade.command({ verb: "procedure.begin", ...about, activity: { name: "backup restore", subject: "a" } });
  await site.apply(text);
  await site.run("role stop a");
  await assert.rejects(site.apply(text, "--timeout 1s"), /still running: Restore the role 'a'/);
});

test("a repository may be written with a slash at its end", async () => {
  const site = await openFileSite();
  await site.apply("backups: {targets: {nas: {repository: /srv/b/, password: open}}}");
});

test("a new role with a size can have the former name of a renamed one", async () => {
  const site = await openFileSite();
  await site.apply(`${POOLS}roles: {web: {program: /bin/a, size: 32M}}`);
  await site.apply("roles: {shop: {renamed-from: web, program: /bin/a, size: 32M}, web: {program: /bin/b, size: 32M}}");
  assert.match(await site.run("disk list"), /shop-data .* \/srv\/web .*\nweb-data .* \/srv\/web-2 /);
});
