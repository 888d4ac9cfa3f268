import assert from "node:assert/strict";
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Command as Program } from "commander";
import { createProgram } from "../../../src/cli/program.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { serverRole } from "../api/servers.ts";
import { withContainers } from "./container-rows.ts";
import { directory, file } from "./rows.ts";
import { openSite } from "./site.ts";

/** A wrong path is the user's mistake: the message names it, it is no internal error, and nothing changes. */

const place = join(directory, "paths");
mkdirSync(join(place, "directory"), { recursive: true });
// Root can read a file without permissions, but not a link to itself.
symlinkSync("unreadable", join(place, "unreadable"));

const MISTAKES = {
  missing: join(place, "missing", "file"),
  unreadable: join(place, "unreadable"),
  directory: join(place, "directory"),
  empty: file("paths/empty", ""),
  other: file("paths/other", "notes: mine\n"),
  belowFile: join(place, "empty", "file"),
};
type Mistake = keyof typeof MISTAKES;

const READ: readonly Mistake[] = ["missing", "unreadable", "directory", "empty", "belowFile"];
const WRITTEN: readonly Mistake[] = ["missing", "directory", "belowFile"];
/** A directory that is created if it is missing. */
const CREATED: readonly Mistake[] = ["unreadable", "empty", "belowFile"];

const SECRET = file("secret", "a-long-secret-1\n");
const BACKUP = join(directory, "paths-backup.json");
const KEEPALIVED = file("keepalived.conf", "vrrp_instance web {\nvirtual_ipaddress {\n192.0.2.70\n}\n}\n");
const VM = "new --rbd pool --size 1G";

/** By command and parameter: the other words, with PATH for the path, and the mistakes that are possible. */
const PATHS: Readonly<Record<string, readonly [line: string, mistakes: readonly Mistake[]]>> = {
  "backup prune --password-file": [`${place} --keep-last 1 --password-file PATH`, READ],
  "backup prune directory": [`PATH --keep-last 1 --password-file ${SECRET}`, READ],
  "backup target add --environment-file": ["new /mnt/new --environment-file PATH", READ],
  "backup target add --password-file": ["new /mnt/new --password-file PATH", READ],
  "backup target set --environment-file": ["nas --environment-file PATH", READ],
  "backup target set --password-file": ["nas --password-file PATH", READ],
  "cluster apply file": ["PATH", READ],
  "cluster backup file": ["PATH", [...WRITTEN, "other"]],
  "cluster certificate files": ["PATH", READ],
  "cluster create --primary-key-file": ["shop --witness cloud --primary-key-file PATH --dry-run", READ],
  "cluster check file": ["PATH", READ],
  "cluster diff file": ["PATH", READ],
  "cluster export file": ["PATH", [...WRITTEN, "other"]],
  "cluster import --keepalived": ["--keepalived PATH", READ],
  "cluster import --pacemaker": ["--pacemaker PATH", READ],
  "cluster import file": [`PATH --keepalived ${KEEPALIVED}`, [...WRITTEN, "other"]],
  "cluster join-domain --password-file": ["ad.example.org --user admin --password-file PATH", READ],
  "cluster restore file": ["PATH", READ],
  "cluster restore --key": [`${BACKUP} --key PATH`, READ],
  "connection add --token-file": ["office https://127.0.0.1:9 --token-file PATH", READ],
  "image add file|url": ["PATH", READ],
  "iscsi target add --chap-secret-file": ["new --chap-user a --chap-secret-file PATH", READ],
  "iscsi target add --mutual-secret-file": [
    `new --chap-user a --chap-secret-file ${SECRET} --mutual-user b --mutual-secret-file PATH`,
    READ,
  ],
  "iscsi target set --chap-secret-file": ["first --chap-user a --chap-secret-file PATH", READ],
  "iscsi target set --mutual-secret-file": ["first --mutual-user b --mutual-secret-file PATH", READ],
  "nlb apply file": ["PATH", READ],
  "nlb diff file": ["PATH", READ],
  "postgresql set-certificate --certificate": [`orders --certificate PATH --key ${SECRET}`, READ],
  "postgresql set-certificate --key": [`orders --certificate ${SECRET} --key PATH`, READ],
  "realm add --authority-file": ["corp --type domain --authority-file PATH", READ],
  "realm add --password-file": ["corp --type ldap --url ldaps://192.0.2.1 --password-file PATH", READ],
  "realm set --authority-file": ["corp --authority-file PATH", READ],
  "realm set --password-file": ["corp --password-file PATH", READ],
  "resource test --module": ["--module PATH", READ],
  "resource-type check file": ["PATH", READ],
  "resource-type new file": ["PATH", ["unreadable", "directory", "empty", "belowFile"]],
  "role create --compose": ["new --compose PATH", READ],
  "role create --password-file": [
    "new --template postgresql --replicas 1 --address 192.0.2.7 --follow postgresql://a@192.0.2.1 --password-file PATH",
    READ,
  ],
  "role update --compose": ["app --compose PATH", READ],
  "share user add --password-file": ["bob --password-file PATH", READ],
  "share user set --password-file": ["alice --password-file PATH", READ],
  "support-bundle file": ["PATH", WRITTEN],
  "try --type": ["--type PATH", READ],
  "user password --password-file": ["ada --password-file PATH", READ],
  "validate --html": ["--html PATH", WRITTEN],
  "vm clone --network-config": ["web new --network-config PATH", READ],
  "vm create --network-config": [`${VM} --network-config PATH`, READ],
  "vm create --ssh-key": [`${VM} --ssh-key PATH`, READ],
  "vm create --user-data": [`${VM} --user-data PATH`, READ],
  "vm import file|domain": ["PATH", READ],
  "witness set --primary-key-file": ["cloud --primary-key-file PATH", READ],
};

/** Paths that this process does not open, with the reason. */
const ELSEWHERE: Readonly<Record<string, RegExp>> = {
  "a node examines it, which test/vms and test/lab cover":
    /--(ceph-conf|script|path|image|iso2?|driver-iso|kernel|initrd)$/,
  "every node examines it, which test/postgresql covers": /^postgresql upgrade --programs$/,
  "it is compared with the names of open files": /^share \S+ --file$/,
  "it is in a backup, or on the node that restores it": /^backup (files path|restore --to)$/,
  "it is in a container": /^role (create --keep|keep path)$/,
  "it needs a balanced host, and is written as by cluster export": /^nlb export file$/,
  "it needs root, and starts a lab": /^lab up /,
};

function pathsOf(command: Program, name: string): string[] {
  const own = [
    ...command.registeredArguments.map((one) => one.name()).filter((one) => /^(file|path|dir)/.test(one)),
    ...command.options.filter(({ flags }) => /<(file|path|dir)>/.test(flags)).map(({ long }) => long!),
  ];
  const below = command.commands.flatMap((one) => pathsOf(one, `${name} ${one.name()}`.trim()));
  return [...own.map((one) => `${name} ${one}`), ...below];
}

const all = pathsOf(createProgram(), "");

test("every path on the command line has a row here", () => {
  const isCovered = (one: string): boolean =>
    one in PATHS || one.endsWith(" --directory") || Object.values(ELSEWHERE).some((pattern) => pattern.test(one));
  assert.deepEqual(
    all.filter((one) => !isCovered(one)),
    [],
  );
  assert.deepEqual(
    Object.keys(PATHS).filter((one) => !all.includes(one)),
    [],
  );
});

/** @returns what is wrong with the refusals */
async function tryMistakes(
  lines: readonly (readonly [line: string, mistakes: readonly Mistake[]])[],
): Promise<string[]> {
  const site = openSite();
  await withContainers(site);
  const roles = [serverRole("files", "file-server", "192.0.2.61"), serverRole("san", "iscsi-target", "192.0.2.62")];
  for (const command of roles.flat()) await site.facade.command(command);
  for (const line of [
    `share user add alice --password-file ${SECRET}`,
    `iscsi target add first --chap-user a --chap-secret-file ${SECRET}`,
    "backup target add nas /mnt/nas",
    `cluster backup ${BACKUP}`,
  ])
    await site.muster(parseCommandLine(line));
  const summary = (): string => `${site.summary()} ${readdirSync(place)} ${readdirSync(MISTAKES.directory)}`;
  const problems: string[] = [];
  for (const [line, mistakes] of lines)
    for (const mistake of mistakes) {
      const before = summary();
      const typed = line.replace("PATH", MISTAKES[mistake]);
      const error = await site.muster(parseCommandLine(typed)).then(() => null, MusterError.from);
      const isClear =
        error !== null &&
        error.code !== "MUSTER_INTERNAL" &&
        !/\bE[A-Z]{4,}:/.test(error.message) &&
        `${error.message} ${error.next}`.includes(MISTAKES[mistake]);
      if (!isClear) problems.push(`${line} (${mistake}): ${error === null ? "accepted" : error.message}`);
      if (summary() !== before) problems.push(`${line} (${mistake}): it has changed something`);
    }
  return problems;
}

test("a missing, unreadable or empty file is refused", async () => {
  // Without root, `cluster create` is refused before it opens anything.
  const rows = Object.entries(PATHS).filter(([key]) => process.getuid?.() === 0 || !key.startsWith("cluster create"));
  const lines = rows.map(([key, [line, mistakes]]) => [`${key.replace(/ \S+$/, "")} ${line}`, mistakes] as const);
  assert.deepEqual(await tryMistakes(lines), []);
});

test("a wrong --directory is refused", { skip: process.getuid?.() !== 0 && "needs root" }, async () => {
  // Other commands only look for the sockets in it, unless MUSTER_CONNECT is set as here.
  const reading = ["node start", "node stop", "node reset", "cluster destroy", "service run", "nlb status"];
  const creating = [
    "cluster create shop --network 127.0.0.1 --dry-run",
    "witness serve --listen 127.0.0.1:18345",
    "try -- true",
  ];
  const lines = [
    ...reading.map((line) => [`${line} --directory PATH`, READ] as const),
    ["status --directory PATH", CREATED] as const,
    ...creating.map((line) => [line.replace(/( -- true)?$/, " --directory PATH$1"), CREATED] as const),
  ];
  assert.deepEqual(await tryMistakes(lines), []);
});
