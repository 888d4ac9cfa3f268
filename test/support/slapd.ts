import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Attribute, Change, Client } from "ldapts";
import { freePort } from "./free-port.ts";
import { serverCertificate } from "./server-certificate.ts";
import { until } from "./until.ts";

export const SUFFIX = "dc=example,dc=org";
export const USER_PASSWORD = "pässword of a user";
export const SEARCHER = { bindDn: `cn=muster,${SUFFIX}`, password: "password of the searcher" };

/** Carol's name needs escapes in a distinguished name and in a filter. */
export const personDn = (uid: string): string =>
  `${uid === "carol" ? "cn=Smith\\, Carol (IT)" : `uid=${uid}`},ou=people,${SUFFIX}`;
export const groupDn = (name: string): string => `cn=${name},ou=groups,${SUFFIX}`;

const person = (uid: string): string =>
  `dn: ${personDn(uid)}\nobjectClass: inetOrgPerson\nobjectClass: shadowAccount\nuid: ${uid}\nsn: ${uid}\n` +
  `cn: ${uid === "carol" ? "Smith, Carol (IT)" : uid}\nmail: ${uid}@example.org\n` +
  `userPassword:: ${Buffer.from(USER_PASSWORD).toString("base64")}`;
const group = (name: string, members: readonly string[]): string =>
  `dn: ${groupDn(name)}\nobjectClass: groupOfNames\ncn: ${name}\n${members.map((dn) => `member: ${dn}`).join("\n")}`;

const ENTRIES = [
  `dn: ${SUFFIX}\nobjectClass: domain\ndc: example`,
  ...["people", "groups"].map((ou) => `dn: ou=${ou},${SUFFIX}\nobjectClass: organizationalUnit\nou: ${ou}`),
  `dn: ${SEARCHER.bindDn}\nobjectClass: person\ncn: muster\nsn: muster\nuserPassword: ${SEARCHER.password}`,
  ...["alice", "bob", "carol", "dave", "gone", "locked", "expired", "left"].map(person),
  group("admins", ["alice", "gone", "locked", "expired", "left"].map(personDn)),
  group("team", [personDn("carol"), groupDn("web")]),
  group("web", [groupDn("team")]),
  `dn: ${groupDn("shop")}\nobjectClass: posixGroup\ncn: shop\ngidNumber: 500\nmemberUid: bob\nmemberUid: carol`,
];

/** A real OpenLDAP. As Active Directory does, it accepts a name with an empty password as an anonymous bind. */
export async function startSlapd(certifiedAddress?: string) {
  const directory = mkdtempSync(join(tmpdir(), "muster-slapd-"));
  const certificate = serverCertificate(directory, "slapd", certifiedAddress);
  const configuration = join(directory, "slapd.conf");
  const lines = [
    ...["core", "cosine", "inetorgperson", "nis"].map((name) => `include /etc/ldap/schema/${name}.schema`),
    "modulepath /usr/lib/ldap\nmoduleload back_mdb\nmoduleload ppolicy\nallow bind_anon_dn",
    `TLSCertificateFile ${certificate.certFile}\nTLSCertificateKeyFile ${certificate.keyFile}`,
    `database mdb\nsuffix ${SUFFIX}\ndirectory ${directory}\nrootdn cn=root,${SUFFIX}\nrootpw root\noverlay ppolicy`,
    `access to attrs=userPassword by * auth\naccess to * by dn.exact=${SEARCHER.bindDn} read by * auth`,
  ];
  writeFileSync(configuration, `${lines.join("\n")}\n`);
  execFileSync("/usr/sbin/slapadd", ["-f", configuration], { input: `${ENTRIES.join("\n\n")}\n` });
  const [startTlsUrl, url] = [`ldap://127.0.0.1:${await freePort()}`, `ldaps://127.0.0.1:${await freePort()}`];
  const child = spawn("/usr/sbin/slapd", ["-d", "0", "-f", configuration, "-h", `${startTlsUrl} ${url}`], {
    stdio: "ignore",
  });
  const admin = new Client({ url: startTlsUrl });
  await until("slapd answers", () => admin.bind(`cn=root,${SUFFIX}`, "root").then(() => true), { ignoresErrors: true });
  return {
    url,
    startTlsUrl,
    certificate,
    child,
    admin,
    change: (dn: string, operation: "replace" | "delete", type: string, value: string): Promise<void> =>
      admin.modify(dn, new Change({ operation, modification: new Attribute({ type, values: [value] }) })),
    async stop(): Promise<void> {
      child.kill("SIGKILL");
      await once(child, "exit");
      rmSync(directory, { recursive: true });
    },
  };
}
