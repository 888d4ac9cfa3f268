import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mock, test } from "node:test";
import { describeResources, keptProperties } from "../../../src/core/index.ts";
import type { Field } from "../../../src/model/commands/field.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { PROCEDURE_NAMES, procedures } from "../../../src/model/procedures/index.ts";
import { commonProperties } from "../../../src/model/properties.ts";
import type { PropertyBag, PropertyDefinition, PropertyTable } from "../../../src/model/properties/definition.ts";
import { witnessProperties } from "../../../src/model/properties/witness.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { withPossibleSecrets } from "../../../src/model/secrets.ts";
import { sealCommand, withoutSecretsOf } from "../../../src/service/admission/secret-values.ts";
import { withPodman } from "./container-rows.ts";
import { answerOf, bundleOf, historyOf, keepHistory } from "./outputs.ts";
import { rows } from "./procedure-rows.ts";
import { inputOf } from "./rows.ts";
import type { Row } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/**
 * Plants a marker in every input that is declared to hold a secret, in forms that are accepted and in forms that are
 * refused, and searches every answer of the API, the history and a support bundle. A new property, field or route is
 * covered by its declaration.
 */

const MARKER = "zq7marker";
const TEXTS = [`${MARKER}0123`, `${MARKER}\n'"`, `${MARKER}\0`, MARKER.repeat(1_000)];

/** Streams, sessions, and what comes from this machine or another product. */
const UNSEARCHED =
  /stream|changes|shell|\/session$|console|\/nlb\/|\/log$|output|support|node-inventory|\/images|\/backup$/;
const ROUTES = readFileSync(new URL("./golden/openapi.txt", import.meta.url), "utf8")
  .matchAll(/^GET (\S+) \S+\(/gm)
  .map(([, path]) => path!)
  .filter((path) => !UNSEARCHED.test(path))
  .toArray();

/** The first marker, with the text around it. */
function placesIn(text: string): string[] {
  return placesOf(MARKER, text);
}

function placesOf(marker: string, text: string): string[] {
  const at = text.toLowerCase().indexOf(marker.toLowerCase());
  return at < 0 ? [] : [text.slice(Math.max(0, at - 200), at + 60)];
}

/** The events of requests. Each has the text of its audit entry, which comes later and may be merged with others. */
const events: string[] = [];

/** Only some refusals in ten minutes become events, so more than that passes with each event. */
const now = performance.now.bind(performance);
let skippedMs = 0;
mock.method(performance, "now", () => now() + skippedMs);

/** It admits commands as the service does. */
async function openSealingSite(): Promise<Site> {
  const site = openSite({ isAudited: true });
  const { facade } = site;
  await keepHistory(site);
  events.length = 0;
  facade.history.events.own = (_name, text) => {
    events.push(text);
    skippedMs += 601_000;
  };
  const send = facade.command.bind(facade);
  facade.command = async (command, ...rest) => {
    try {
      return await send(sealCommand(facade.state(), facade.secrets, command), ...rest);
    } catch (error) {
      throw withoutSecretsOf(facade.state(), command, error);
    }
  };
  return site;
}

/** The places where an output, or the database, has the marker. */
async function leaksOf(site: Site, marker = MARKER): Promise<string[]> {
  const { facade } = site;
  const resources = describeResources(facade.state());
  const names: Record<string, readonly string[]> = {
    group: [...new Set(resources.map(({ group }) => group))],
    resource: resources.map(({ name }) => name),
    node: ["n1"],
  };
  const paths = ROUTES.flatMap((path) => {
    const [parameter, key = ""] = /\{(\w+)\}/.exec(path) ?? [];
    return parameter ? (names[key] ?? []).map((name) => path.replace(parameter, encodeURIComponent(name))) : path;
  });
  const answers = new Map([
    ["the database", facade.durable()],
    ...events.map((text, at) => [`event ${at}`, text] as const),
    ...(await historyOf(site)),
    ...(await bundleOf(site)),
  ]);
  assert.ok(events.length > 0);
  for (const path of paths) answers.set(path, await answerOf(site, path));
  assert.match(answers.get("/v1/file")!, /^\{"file":/);
  return [...answers].flatMap(([path, text]) => placesOf(marker, text).map((found) => `${path}: ${found}`));
}

/** The values that must stay secret in this property. The first is the most likely to be accepted, and comes last. */
function valuesFor({ name, type, secret }: PropertyDefinition): PropertyBag[] {
  const texts = TEXTS.map((text) => (secret === "byForm" ? `secret:${text}` : text)).toReversed();
  // An item without a name is no secret where it is valid.
  const items = [
    ...(secret === "byForm" || name === "Extra" ? [] : [MARKER]),
    ...texts.map((text) => `app.salt=${text}`),
    `SALT=${texts.at(-1)}`,
  ];
  return (type === "stringList" ? items.map((item) => [item]) : texts).flatMap((value) => [
    { [`${name}x`]: value },
    { [name]: type === "stringList" ? value[0]! : [value as string] },
    { [name]: value },
  ]);
}

/** @returns the leaks in the answers to the requester, and how many values were accepted */
async function plant({ client }: Site, table: PropertyTable, commandOf: (bag: PropertyBag) => Command) {
  const answers: string[] = [];
  let accepted = 0;
  for (const bag of table.filter(({ secret }) => secret).flatMap(valuesFor))
    answers.push(
      await client.command(commandOf(bag)).then(
        (done) => (accepted++, JSON.stringify(done)),
        (error: unknown) => JSON.stringify(MusterError.from(error).toBody()),
      ),
    );
  return { leaks: answers.flatMap(placesIn), accepted };
}

const OWN_TYPE = {
  name: "Queue",
  description: "",
  privateProperties: [
    { name: "Dsn", type: "string", default: "", description: "" },
    { name: "Extra", type: "stringList", default: [], description: "" },
  ],
};

test("no secret of a property is shown", async () => {
  const site = await openSealingSite();
  await withPodman(site);
  for (const line of [
    "role create shop -- /srv/shop",
    "role create cache --address 192.0.2.62 --unit nginx",
    "role create script --script /srv/control",
    "role create db --template postgresql-15 --replicas 1 --address 192.0.2.63",
    "role create app --image example.org/app:1 --address 192.0.2.64",
  ])
    await site.muster(line.replace("create", "create --no-start").split(" "));
  site.facade.commit({ verb: "type.register", type: OWN_TYPE } as unknown as Command);
  site.facade.commit({ verb: "resource.create", name: "queue", group: "shop", type: "Queue" });
  const leaks: string[] = [];
  for (const { name: type, privateProperties: table } of builtInResourceTypes) {
    const create = { verb: "resource.create", name: `a ${type}`, group: "shop", type, force: true } as const;
    const result = await plant(site, withPossibleSecrets(table, true), (privateProperties) => ({
      ...create,
      privateProperties,
    }));
    leaks.push(...result.leaks);
  }
  for (const [type, some] of Map.groupBy(describeResources(site.facade.state()), (one) => one.type)) {
    const resource = some[0]!.name;
    const set = { verb: "resource.set", resource, force: true } as const;
    const { table } = keptProperties(site.facade.state(), set);
    const result = await plant(site, table, (privateProperties) => ({ ...set, privateProperties }));
    assert.ok(result.accepted > 0 || !table.some(({ secret }) => secret === "byName"), `${resource} (${type})`);
    leaks.push(...result.leaks);
  }
  const others: (readonly [PropertyTable, (properties: PropertyBag) => Command])[] = [
    [commonProperties.cluster, (properties) => ({ verb: "cluster.set", properties })],
    [commonProperties.node, (properties) => ({ verb: "node.set", node: "n1", properties })],
    ...Object.entries(witnessProperties).map(
      ([kind, table]) =>
        [
          table,
          (properties: PropertyBag) => ({ verb: "quorum.set", witness: { kind, properties } }) as Command,
        ] as const,
    ),
  ];
  for (const [table, commandOf] of others) leaks.push(...(await plant(site, table, commandOf)).leaks);
  assert.deepEqual([...leaks, ...(await leaksOf(site))], []);
});

test("a password in a command line is hidden in its usual forms, and other lines are shown", async () => {
  const site = await openSealingSite();
  await site.muster("role create shop --no-start -- /srv/shop".split(" "));
  const show = async (CommandLine: string) => {
    await site.client.command({ verb: "resource.set", resource: "shop program", privateProperties: { CommandLine } });
    return describeResources(site.facade.state())[0]!.privateProperties["CommandLine"];
  };
  for (const line of [
    "/usr/bin/psql --no-password -c 'select 1'",
    "/usr/bin/mariadb -P 3306 --port=3306 -p",
    "/srv/shop --password-file /etc/shop --user 1000:1000 --bypass=yes",
  ])
    assert.equal(await show(line), line);
  for (const line of [
    `/usr/bin/env PGPASSWORD=${MARKER} psql`,
    `/usr/bin/redis-server --requirepass ${MARKER}`,
    `/usr/bin/redis-cli -h cache -a ${MARKER} ping`,
    `/usr/bin/mysqldump -u root -p${MARKER} shop`,
    `/usr/bin/curl -fsS -u shop:${MARKER} https://example.org`,
    `/usr/bin/curl -H 'Authorization: Bearer ${MARKER}' https://example.org`,
    `/usr/bin/curl https://example.org/cron?access_token=${MARKER}`,
  ])
    await site.muster(["role", "create", `r${events.length}`, "--no-start", "--", ...parseCommandLine(line)]);
  assert.deepEqual(await leaksOf(site), []);
});

test("a password is refused in the options that cannot be encrypted", async () => {
  const site = await openSealingSite();
  await withPodman(site);
  for (const line of [
    "pool create main --device n1:/dev/sdd --device n2:/dev/sdd",
    "role create app --no-start --image example.org/app:1 --address 192.0.2.64",
    "role create files --no-start --template file-server --size 32M --address 192.0.2.61",
    "vm create guest --no-start --image /srv/a.qcow2 --memory 64M --size 1G",
  ])
    await site.muster(line.split(" "));
  const named = (type: string): string => describeResources(site.facade.state()).find((one) => one.type === type)!.name;
  const set = (type: string, ...args: string[]) => site.muster(["resource", "set", named(type), "--force", ...args]);
  const refusals: string[] = [];
  for (const [type, word] of [
    ["Physical Disk", `MountOptions=username=x,password=${MARKER}`],
    ["Container", `Options+=--creds=shop:${MARKER}`],
    ["Container", `ScoreCommand=/usr/bin/env PGPASSWORD=${MARKER} psql`],
    ["Container", `ScoreCommand=/srv/score --password ${MARKER}$SH`],
    ["Container", `ScoreCommand=/bin/sh -c 'score --user=$USER --password=${MARKER}'`],
    ["Container", `Options+=--secret=database --creds=shop:${MARKER}`],
    ["File Server", `SambaOptions+=idmap config * : ldap_url=ldap://shop:${MARKER}@ldap.example.org`],
    ["Virtual Machine", `KernelArguments=root=iscsi:shop:${MARKER}@192.0.2.9::::iqn.2026-01.org:a`],
  ] as const)
    refusals.push(await set(type, word).catch(({ message }: Error) => message));
  assert.deepEqual([...refusals.flatMap(placesIn), ...(await leaksOf(site))], []);
  for (const refusal of refusals) assert.match(refusal, /has a password/);
  await set("File Server", "SambaOptions+=password server=dc1");
  await set("Container", "Options+=--secret=database", `ScoreCommand=/bin/sh -c 'score --password=$DB_PASSWORD'`);
});

test("the history shows no value that an earlier release has stored in clear text", async () => {
  const site = await openSealingSite();
  await site.muster("role create shop --no-start -- /srv/shop".split(" "));
  const privateProperties = { Environment: [`SALT=${MARKER}`] };
  assert.throws(() => site.facade.commit({ verb: "resource.set", resource: "gone", privateProperties }));
  assert.deepEqual([...(await historyOf(site)), ...(await bundleOf(site))].flat().flatMap(placesIn), []);
});

test("a generated CHAP secret is only in the answer to its request", async () => {
  const site = await openSealingSite();
  await site.muster("pool create main --device n1:/dev/sdd --device n2:/dev/sdd".split(" "));
  await site.muster("role create san --template iscsi-target --size 32M --address 192.0.2.62".split(" "));
  const [, secret] = /CHAP secret is (\S+),/.exec(await site.muster("iscsi target add db".split(" ")))!;
  assert.deepEqual(await leaksOf(site, secret), []);
});

/** A file that a user gives may be the wrong one, such as a private key. */
function secretFieldsOf(fields: Readonly<Record<string, Field>>): [string, Field][] {
  return Object.entries(fields).filter(
    ([name, { isSecret, isSecretUnlessPlain, written }]) =>
      // A command line is secret only with its mark, and a compose file has other things too.
      !/^(program|commandLine|composeContent)$/.test(name) && (isSecret || isSecretUnlessPlain || written === "file"),
  );
}

for (const name of PROCEDURE_NAMES.filter((one) => secretFieldsOf(procedures[one].fields).length > 0))
  test(`no secret of ${name} is shown`, async () => {
    const row = (rows[name] as readonly Row[]).find(({ error }) => error === undefined)!;
    const site = await openSealingSite();
    await row.before?.(site);
    const pairOf = (text: string): string => (name === "role create" ? `Environment=SALT=${text}` : `app.salt=${text}`);
    for (const text of TEXTS.toReversed())
      for (const [key, { isRepeated }] of secretFieldsOf(procedures[name].fields))
        for (const value of isRepeated ? [[text], [pairOf(text)]] : [text])
          // Most of these are refused.
          await site.client
            .procedure(name, { ...inputOf(name, row), [key]: value } as never, { wait: false, timeoutMs: 100 })
            .catch(() => undefined);
    assert.deepEqual(await leaksOf(site), []);
  });

/** Muster reads these, or gives them to a program that takes no credential there. */
const PLAIN =
  `Adapter Address AdminExtensions Administrators Aliases AntiAffinityClassNames AsynchronousReplicas BootOrder
  CauPluginName CephConfiguration CephFileSystem CephUser ComposeFile ComposeOverrides ComposeProfiles
  ContainerName CpuModel OwnData
  CreatedFiles CreatedFrom CurrentDirectory DataDirectory DataId DebugPrefix Description Directory DiskCopies DiskId
  DiskLocks DiskMove DiskSettings Disks DisposablePaths DnsName DnsServer DnsZone Domain DomainWorkgroup ExtraHosts
  FenceAgent FileSystemUuid Gateway Groups Hostname HttpProxyExceptions Image Initrd Kernel KernelArguments
  KeyPrefix KeyStep MachineType MigrationNetwork
  MonitoredServices MountOptions MountPoint Name NameServers Network Networks NodeOrder Options Ports PostUpdateScript
  PreUpdateScript PreferredSite Programs ReadsFrom ResourceSpecificStatus SambaOptions Schedule ScoreCommand
  ScriptFilepath ServerName ServiceDirectories ServiceName Shares SiteAwareUpdatingOrder SmtpAuthority SmtpFrom
  SmtpServer SmtpUser SocketDirectory Source
  SourceFor StateDirectory Subnet SubnetMask Targets TimeZone TsigKeyFile UnfilteredNetworks User
  UserMaps Users Uuid VirtualDisks Volume Volumes Watchdog`.split(/\s+/);

test("a property with free text is declared as a possible secret, or is known to be plain", () => {
  const tables = [
    ...Object.values(commonProperties),
    ...builtInResourceTypes.map(({ privateProperties }) => withPossibleSecrets(privateProperties, true)),
  ] as PropertyTable[];
  const open = tables
    .flat()
    .filter(({ type, oneOf, readOnly, secret }) => /string/.test(type) && !oneOf && !readOnly && !secret);
  assert.deepEqual(
    open.map(({ name }) => name).filter((name) => !PLAIN.includes(name)),
    [],
  );
});
