import { findFileServer } from "../../../src/core/state/file-servers.ts";
import { ntHash } from "../../../src/platform/security/nt-hash.ts";
import { confirmChanges, serverRole } from "../api/servers.ts";
import { file } from "./rows.ts";
import type { Rows } from "./rows.ts";
import type { Site } from "./site.ts";

/** Shares and iSCSI. The simulated servers reject a share with the name `broken`, and a disk of more than 1G. */

async function withServer({ facade }: Site, name: string, template: string): Promise<void> {
  for (const command of serverRole(name, template, "192.0.2.61")) await facade.command(command);
  await facade.command({ verb: "group.online", group: name });
  await confirmChanges(facade);
}

const PASSWORD = "correct horse";
const passwordHash = ntHash(PASSWORD);
const passwordFile = file("password", PASSWORD);

async function withShare(site: Site): Promise<void> {
  await withServer(site, "files", "file-server");
  await site.client.procedure("share user add", { user: "alice", passwordHash });
  await site.client.procedure("share add", { share: "docs", write: ["everyone"] });
}

const shareRows: Rows = {
  "share add": [
    {
      before: withShare,
      line: "more --write everyone --read alice",
      form: [null, { share: "more", write: "everyone", read: "alice" }],
      input: { share: "more", write: ["everyone"], read: ["alice"] },
      warning: /alice can still write/,
    },
    {
      before: withShare,
      line: "broken --read alice",
      form: [null, { share: "broken", read: "alice" }],
      input: { share: "broken", read: ["alice"] },
      error: /'broken' was not added.*symbolic link/,
      // The id of a share is never used again.
      compares: ({ facade }) => String(findFileServer(facade.state(), "files").privateProperties["Shares"]),
    },
  ],
  "share rename": [
    {
      before: withShare,
      line: "docs papers",
      form: ["docs", { name: "papers" }],
      input: { share: "docs", name: "papers" },
      warning: /must connect to 'papers'/,
    },
    {
      before: withShare,
      line: "docs global",
      form: ["docs", { name: "global" }],
      input: { share: "docs", name: "global" },
      error: /global/,
    },
  ],
  "share set": [
    {
      before: withShare,
      line: "docs --write alice --comment Text",
      form: ["docs", { write: "alice", comment: "Text" }],
      input: { share: "docs", write: ["alice"], comment: "Text" },
    },
    {
      before: withShare,
      line: "docs --write bob",
      form: ["docs", { write: "bob" }],
      input: { share: "docs", write: ["bob"] },
      error: /bob/,
    },
  ],
  "share remove": [
    { before: withShare, line: "docs", form: ["docs", {}], input: { share: "docs" } },
    { line: "docs", form: ["docs", {}], input: { share: "docs" }, error: /there is no file server/ },
  ],
  "share user add": ["bob", "alice"].map((user) => ({
    before: withShare,
    line: `${user} --password-file ${passwordFile} --groups staff`,
    form: [null, { user, password: PASSWORD, groups: "staff" }],
    input: { user, password: PASSWORD, groups: ["staff"] },
    error: user === "alice" ? /alice/ : undefined,
  })),
  "share user set": ["alice", "bob"].map((user) => ({
    before: withShare,
    line: `${user} --groups staff`,
    form: [user, { groups: "staff" }],
    input: { user, groups: ["staff"] },
    error: user === "bob" ? /bob/ : undefined,
  })),
  "share user remove": [
    { before: withShare, line: "alice --role files", form: ["alice", {}], input: { user: "alice", role: "files" } },
    { before: withShare, line: "bob", form: ["bob", {}], input: { user: "bob" }, error: /bob/ },
  ],
};

const IQN = "iqn.2026-01.org.example:a";
const SECRET = "a-long-secret";

async function withTargets(site: Site): Promise<void> {
  await withServer(site, "san", "iscsi-target");
  for (const target of ["db", "empty"]) await site.client.procedure("iscsi target add", { target, chap: false });
  await site.client.procedure("iscsi disk add", { disk: "data", target: "db", size: "512M" });
}

const tooLarge = (size: string) => (size === "2G" ? /has failed: no space/ : undefined);

const iscsiRows: Rows = {
  "iscsi target add": ["new", "db"].map((target) => ({
    before: withTargets,
    line: `${target} --initiators ${IQN}`,
    form: [null, { target, initiators: IQN }],
    input: { target, initiators: [IQN] },
    error: target === "db" ? /db/ : undefined,
  })),
  "iscsi target set": ["db", "other"].map((target) => ({
    before: withTargets,
    line: `${target} --chap-user host --chap-secret-file ${file("secret", SECRET)}`,
    form: [target, { "chap-user": "host", "chap-secret": SECRET }],
    input: { target, chapUser: "host", chapSecret: SECRET },
    error: target === "other" ? /other/ : undefined,
  })),
  "iscsi target remove": [
    { before: withTargets, line: "empty", form: ["empty", {}], input: { target: "empty" } },
    { before: withTargets, line: "db", form: ["db", {}], input: { target: "db" }, error: /data/ },
  ],
  "iscsi disk add": ["1G", "2G"].map((size) => ({
    before: withTargets,
    line: `more --target db --size ${size} --lun 5`,
    form: [null, { disk: "more", target: "db", size, lun: "5" }],
    input: { disk: "more", target: "db", size, lun: 5 },
    error: tooLarge(size),
  })),
  "iscsi disk grow": ["1G", "2G"].map((size) => ({
    before: withTargets,
    line: `data --size ${size}`,
    form: ["data", { size }],
    input: { disk: "data", size },
    error: tooLarge(size),
  })),
  "iscsi disk remove": [
    { before: withTargets, line: "data", form: ["data", {}], input: { disk: "data" } },
    { before: withTargets, line: "other", form: ["other", {}], input: { disk: "other" }, error: /other/ },
  ],
};

export const serverRows: Rows = { ...shareRows, ...iscsiRows };
