import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { MEANINGLESS } from "../../../src/core/import/keepalived/dialect.ts";
import {
  MEANINGLESS_ACTIONS,
  MEANINGLESS_META,
  MEANINGLESS_OPTIONS,
} from "../../../src/core/import/pacemaker/dialect.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { problemOf } from "../../support/next-lines.ts";
import { capturePrinted } from "../cli/in-process.ts";

const CIB = join(import.meta.dirname, "samples/cib.xml");
const root = mkdtempSync(join(tmpdir(), "muster-import-"));
after(() => rmSync(root, { recursive: true, force: true }));
const newFolder = (): string => mkdtempSync(join(root, "case-"));

async function muster(...args: string[]): Promise<{ printed: string; code: unknown }> {
  let code: unknown;
  const printed = await capturePrinted(async () => {
    try {
      await run(args, createProgram);
      code = process.exitCode ?? 0;
    } catch (error) {
      process.stderr.write(MusterError.from(error).message);
      code = "refused";
    }
  });
  assert.doesNotMatch(printed, /open-sesame/);
  return { printed, code };
}

test("it writes a file that passes the check, a private secret, and exits with 1 for its remarks", async () => {
  const folder = newFolder();
  const file = join(folder, "cluster.yaml");
  const secret = join(folder, "secrets/fence-n1-password");
  assert.equal((await muster("cluster", "import", file, "--pacemaker", CIB, "--dry-run")).code, 1);
  assert.deepEqual(readdirSync(folder), []);
  assert.equal((await muster("cluster", "import", file, "--pacemaker", CIB)).code, 1);
  assert.deepEqual([readFileSync(secret, "utf8"), statSync(secret).mode & 0o777], ["open-sesame\n", 0o600]);
  assert.match((await muster("cluster", "check", file)).printed, /^Found no mistake/);
  const { printed } = await muster("cluster", "import", file, "--pacemaker", CIB, "--json");
  assert.deepEqual(JSON.parse(printed.slice(0, printed.lastIndexOf("\n}") + 2)).secretFiles, [secret]);
});

test("it overwrites neither another password nor an edited file", async () => {
  const folder = newFolder();
  const file = join(folder, "cluster.yaml");
  mkdirSync(join(folder, "secrets"));
  writeFileSync(join(folder, "secrets/fence-n1-password"), "another\n");
  assert.match(
    (await muster("cluster", "import", file, "--pacemaker", CIB)).printed,
    /password: it exists, and has other/,
  );
  assert.deepEqual(readdirSync(folder), ["secrets"]);
  rmSync(join(folder, "secrets"), { recursive: true });
  writeFileSync(file, "version: 3\n");
  assert.equal((await muster("cluster", "import", file, "--pacemaker", CIB)).code, "refused");
  assert.deepEqual(readdirSync(folder), ["cluster.yaml"]);
});

test("it reads UTF-16 with CRLF and an included pattern, and exits with 0 if all is translated", async () => {
  const folder = newFolder();
  mkdirSync(join(folder, "conf.d"));
  writeFileSync(join(folder, "main.conf"), "\ufeffinclude conf.d/*.conf\r\n", "utf16le");
  writeFileSync(
    join(folder, "conf.d/a.conf"),
    "vrrp_instance a {\r\n virtual_ipaddress {\r\n  192.0.2.5\r\n }\r\n}\r\n",
  );
  const { printed, code } = await muster("cluster", "import", "--keepalived", join(folder, "main.conf"));
  assert.match(printed, /address: 192\.0\.2\.5\n/);
  assert.equal(code, 0);
});

test("bad input names its line, and writes nothing", async () => {
  const folder = newFolder();
  const inputs: readonly (readonly [string, RegExp])[] = [
    ["<cib>\n<configuration>\n</cib>", /cib\.xml: XML: 3:\d+: unexpected close tag/],
    ['\n<!DOCTYPE cib [<!ENTITY a "b">]><cib/>', /XML: 2:\d+: a DOCTYPE/],
    ["\n<domain/>", /line 2: it is not a CIB/],
    ["Cluster Name: shop", /it is not XML/],
  ];
  for (const [text, message] of inputs) {
    writeFileSync(join(folder, "cib.xml"), text);
    assert.match(
      (await muster("cluster", "import", join(folder, "new.yaml"), "--pacemaker", join(folder, "cib.xml"))).printed,
      message,
    );
  }
  assert.match((await muster("cluster", "import")).printed, /give either/);
  assert.deepEqual(readdirSync(folder), ["cib.xml"]);
});

const LINES: readonly (readonly [line: string, expected: RegExp])[] = [
  [
    "pcs resource create vip IPaddr2 ip=10.0.0.5 cidr_netmask=24 op monitor interval=10s --group web",
    /create web --address 10.0.0.5 --no-start\n.* set 'web address' SubnetMask=255.255.255.0\nmuster role start web\n$/,
  ],
  [
    "pcs resource create w nginx 'configfile=/a b' op start timeout=40s monitor interval=5s",
    /--agent ocf:heartbeat:nginx 'configfile=\/a b' .*\n.*'w agent' PendingTimeout=40s IsAlivePollInterval=5s/,
  ],
  [
    "pcs resource create fs Filesystem device=/dev/drbd/by-res/r0 directory=/srv fstype=xfs",
    /disk adopt r0 --drbd r0\n.*--disk r0:\/srv/,
  ],
  ["pcs resource create d ocf:linbit:drbd drbd_resource=r0 promotable", /^NOT TRANSLATED.*--disk/],
  [
    "pcs resource create p ocf:pacemaker:ping host_list=gw clone",
    /create pingd --instances all .*-W 2 gw.* -- sleep infinity/,
  ],
  ["pcs resource defaults update resource-stickiness=100", /^muster role set ROLE AutoFailbackType=prevent\n$/],
  ["pcs resource meta web migration-threshold=3", /^muster resource set RESOURCE RestartThreshold=2\n$/],
  [
    "pcs stonith create f fence_ipmilan pcmk_host_list=n1 ip=10.0.0.9 password=open-sesame",
    /^muster node set n1 FenceAgent=fence_ipmilan FenceParameters=ip=10.0.0.9,password=SECRET\n$/,
  ],
  ["pcs constraint location web prefers n1=50 n2=100", /role set web --preferred-owners n2,n1/],
  ["pcs constraint location web avoids n3", /--possible-owners OTHER-NODES/],
  [
    "pcs constraint location web rule score=-INFINITY pingd lt 1 or not_defined pingd",
    /^muster affinity create web-rule --type same-node --roles web,pingd\n$/,
  ],
  ["pcs constraint colocation add a with b -INFINITY", /--type different-node --roles a,b\n$/],
  ["pcs constraint order start a then start b kind=Optional", /^muster role set b --starts-after a\n$/],
  ["pcs constraint order promote data then start fs", /^NOT TRANSLATED.*DRBD/],
  ["pcs resource clone web clone-max=3", /^muster role set web --instances 3\n$/],
  ["pcs resource move web n2", /muster role move web --to n2/],
  ["crm configure primitive vip IPaddr2 params ip=10.0.0.5", /^muster role create vip --address 10.0.0.5\n$/],
  ["crm configure colocation c 50: a b", /create c --type same-node --roles a,b --soft/],
  ["crm configure order o Mandatory: a b", /role set b --starts-after a\nDIFFERS/],
  ["crm configure location l web rule -inf: not_defined pingd or pingd lte 0", /--roles web,pingd/],
  ["pcs resource create", /role create ROLE --agent AGENT/],
];

test("help translates a line of pcs or crm with its arguments", async () => {
  for (const [line, expected] of LINES) {
    const { printed } = await muster("help", line);
    assert.match(printed, expected, line);
    for (const command of printed.match(/^muster .*/gm) ?? []) assert.equal(problemOf(command), null, command);
  }
});

test("the reference lists every name that is dropped without a comment", () => {
  const page = readFileSync(join(import.meta.dirname, "../../../docs/reference/import.md"), "utf8");
  const list = page.slice(page.indexOf("## What has no meaning"));
  const names = [...MEANINGLESS, ...MEANINGLESS_OPTIONS, ...MEANINGLESS_META, ...MEANINGLESS_ACTIONS];
  assert.deepEqual(
    names.filter((name) => !list.includes(`\`${name}\``)),
    [],
  );
});
