/**
 * Every secret, with its holders and its replacement. The table in SECURITY.md, the advice after a rotation, and the
 * key files that a support bundle is searched for follow from it.
 */

/** How a file holds its secrets. */
export type SecretFileForm = "text" | "bytes" | "clusterKeys" | "formerKeys" | "keySet";

/** One kind of secret. */
export interface SecretKind {
  readonly name: string;
  readonly holders: string;
  readonly allows: string;
  /**
   * "rotation" = `cluster rotate-keys`. "administrator" = every node's disk has it, but so has something outside the
   * cluster, so a rotation only names it. "holder" = other nodes do not have it. "itself" = it expires.
   */
  readonly replacedBy: "rotation" | "administrator" | "holder" | "itself";
  /** The command that replaces it. */
  readonly command?: string;
  readonly note?: string;
  /** By their names in the state directory. */
  readonly files?: Readonly<Record<string, SecretFileForm>>;
  /** The properties and fields that carry it, as "OWNER: NAME". A test compares them with those marked as secret. */
  readonly places?: readonly string[];
}

const DATABASE = "the database, encrypted";
const ROTATE = "muster cluster rotate-keys";

/** All kinds, in the order of the table. */
export const secretCatalogue: readonly SecretKind[] = [
  {
    name: "root token",
    holders: "all nodes",
    allows: "full access to the API, and console logins",
    replacedBy: "rotation",
    command: ROTATE,
    files: { token: "text" },
  },
  {
    name: "cluster key",
    holders: "all nodes",
    allows:
      "decrypting secret values, checkpoints and backups; forging heartbeats, leases and the records on a witness",
    replacedBy: "rotation",
    command: ROTATE,
    note: "The secrets of DRBD, migrations and tunnels are derived from it",
    files: { key: "clusterKeys" },
  },
  {
    name: "corosync's key",
    holders: "all nodes",
    allows: "joining corosync, and so reading and writing the log",
    replacedBy: "rotation",
    command: ROTATE,
    files: { "engine.key": "bytes" },
  },
  {
    name: "the authority's key",
    holders: "all nodes",
    allows: "impersonating a node to clients that trust the authority",
    replacedBy: "rotation",
    command: ROTATE,
    files: { "authority.key": "text" },
  },
  {
    name: "keys of an unfinished rotation",
    holders: "all nodes",
    allows: "the same as the four above",
    replacedBy: "itself",
    note: "They are removed when it has finished",
    files: { "keys-next.json": "keySet", "keys-journal.json": "keySet" },
  },
  {
    name: "earlier cluster keys",
    holders: "all nodes",
    allows: "decrypting old backups",
    replacedBy: "itself",
    note: "The last 64 are kept",
    files: { "keys.json": "formerKeys" },
  },
  {
    name: "join token",
    holders: "one new machine",
    allows: "joining once, and so all of the above",
    replacedBy: "rotation",
    command: ROTATE,
    note: "It expires after an hour",
  },
  {
    name: "console cookie",
    holders: "a browser",
    allows: "the access of its login, for 12 hours, renewable unless it is of a realm",
    replacedBy: "rotation",
    command: ROTATE,
    note: "Logging out revokes it too. It can hold a provider's refresh token, encrypted",
  },
  {
    name: "key of a replicated role",
    holders: "the database, encrypted; the account of its servers; its backups",
    allows: "a superuser's session from a member's address, and posing as its server",
    replacedBy: "rotation",
    command: "muster postgresql rotate-key ROLE",
    places: ["PostgreSQL Server: Credential"],
  },
  {
    name: "your key for a replicated role",
    holders: "the database, encrypted; the account of its servers; its backups",
    allows: "posing as its server",
    replacedBy: "administrator",
    command: "muster postgresql set-certificate ROLE --certificate FILE --key FILE",
    places: ["PostgreSQL Server: Certificate", "postgresql set-certificate: key"],
  },
  {
    name: "password of a followed PostgreSQL",
    holders: `${DATABASE}, and the account of the role's servers, until the takeover`,
    allows: "reading all data of that server",
    replacedBy: "administrator",
    command: "muster resource set 'ROLE database' SourcePassword=PASSWORD",
    places: ["PostgreSQL Server: SourcePassword", "role create: password"],
  },
  {
    name: "secret of a pairing, and its token",
    holders: "the databases of both sites, encrypted",
    allows: "the calls of the other site. The token also gives the password of the shared backup target",
    replacedBy: "administrator",
    command: "muster standby unpair",
    note: "Then pair again. A token counts once, and expires after an hour",
    places: ["standby.open: secret", "standby.set: secret", "standby pair: token"],
  },
  {
    name: "password of a backup repository",
    holders: "the database, encrypted, and your copy outside the cluster",
    allows: "reading and forging its backups, including the secrets in later ones",
    replacedBy: "administrator",
    command: "muster backup target add NAME REPOSITORY",
    note: "Use a new repository: a new password leaves restic's master key as it is",
    places: [
      "backuptarget.create: password",
      "backuptarget.set: password",
      "backup target add: password",
      "backup target set: password",
    ],
  },
  {
    name: "access keys of a backup target",
    holders: DATABASE,
    allows: "deleting its backups",
    replacedBy: "administrator",
    command: "muster backup target set NAME --environment-file FILE",
    places: [
      "backuptarget.create: environment",
      "backuptarget.set: environment",
      "backup target add: environment",
      "backup target set: environment",
    ],
  },
  {
    name: "key of your own certificate",
    holders: DATABASE,
    allows: "impersonating the API",
    replacedBy: "administrator",
    command: "muster cluster certificate --help",
    places: ["cluster: ApiCertificate"],
  },
  {
    name: "password of a user",
    holders: "the user. The database has its hash",
    allows: "that user's access, in the console",
    replacedBy: "administrator",
    command: "muster user password NAME",
    places: ["user.create: passwordHash", "user.password: passwordHash", "user password: password"],
  },
  {
    name: "second factor of a user",
    holders: "the user's authenticator app, and the database, encrypted",
    allows: "logging in together with that user's password",
    replacedBy: "administrator",
    command: "muster second-factor reset USER",
    note: "Of the recovery codes, the database has only hashes",
    places: ["second-factor.set: secret"],
  },
  {
    name: "password or client secret of a realm",
    holders: DATABASE,
    allows: "searching the directory, or acting as the cluster at the provider",
    replacedBy: "administrator",
    command: "muster realm set NAME --password-file FILE",
    places: ["realm.create: password", "realm.set: password"],
  },
  {
    name: "password for mail",
    holders: DATABASE,
    allows: "sending mail",
    replacedBy: "administrator",
    command: "muster cluster set SmtpPassword=VALUE",
    places: ["cluster: SmtpPassword"],
  },
  {
    name: "password for the proxy",
    holders: DATABASE,
    allows: "using the proxy",
    replacedBy: "administrator",
    command: "muster cluster set HttpProxy=URL",
    places: ["cluster: HttpProxy"],
  },
  {
    name: "URL or command of an alert",
    holders: DATABASE,
    allows: "sending false alerts",
    replacedBy: "administrator",
    command: "muster alert set NAME --to URL",
    places: ["alert.create: to", "alert.set: to"],
  },
  {
    name: "key or admission code of a witness",
    holders: DATABASE,
    allows: "changing a cloud witness, or adding a cluster to a daemon",
    replacedBy: "administrator",
    command: "muster witness set --help",
    note: "On a daemon, first delete the file admission-code",
    places: ["quorum.set: witness", "witness: PrimaryKey", "witness: AdmissionCode"],
  },
  {
    name: "password of a fence device",
    holders: DATABASE,
    allows: "powering a node off",
    replacedBy: "administrator",
    command: "muster node set NAME FenceParameters+=password=VALUE",
    places: ["node: FenceParameters"],
  },
  {
    name: "password of a share user",
    holders: "the user. The database and Samba have its NT hash, which is enough to log in",
    allows: "that user's access to shares",
    replacedBy: "administrator",
    command: "muster share user set --help",
    places: [
      "File Server: Passwords",
      "Scale-Out File Server: Passwords",
      "share.user-add: passwordHash",
      "share.user-set: passwordHash",
      "share user add: passwordHash",
      "share user set: passwordHash",
    ],
  },
  {
    name: "CHAP secret",
    holders: "the database, encrypted, and the initiators",
    allows: "reading and writing the disks of its target",
    replacedBy: "administrator",
    command: "muster iscsi target set --help",
    places: [
      "iSCSI Target Server: ChapSecrets",
      "iscsi.target-add: chapSecret",
      "iscsi.target-add: mutualSecret",
      "iscsi.target-set: chapSecret",
      "iscsi.target-set: mutualSecret",
      "iscsi target add: chapSecret",
      "iscsi target add: mutualSecret",
      "iscsi target set: chapSecret",
      "iscsi target set: mutualSecret",
    ],
  },
  {
    name: "the cluster's password in a domain",
    holders: DATABASE,
    allows: "acting as its computer account",
    replacedBy: "administrator",
    command: "muster cluster change-domain-password",
    note: "It also changes every 30 days",
  },
  {
    name: "a file server's password in a domain",
    holders: "Samba. The database has the first one, encrypted",
    allows: "acting as that server",
    replacedBy: "itself",
    note: "Samba changes it soon after the first start, and then every 7 days",
    places: ["File Server: DomainJoin", "Scale-Out File Server: DomainJoin"],
  },
  {
    name: "secret value of a role",
    holders: "the database, encrypted; the role's programs; its backups",
    allows: "access to the system that it protects",
    replacedBy: "administrator",
    command: "muster resource set NAME Environment+=VARIABLE=VALUE",
    places: [
      "Container: Command",
      "Container: Entrypoint",
      "Container: Environment",
      "Container: Files",
      "Container Network: ComposeVariables",
      "Generic Application: Environment",
      "Generic Script: Environment",
      "Generic Service: Environment",
      "Generic Service: StartupParameters",
      "PostgreSQL Server: AccessRules",
      "PostgreSQL Server: Settings",
      "Scheduled Task: Environment",
      "postgresql set: settings",
      "role create: program",
      "role create: commandLine",
      "role create: settings",
      "role create: composeContent",
      "role create: variables",
      "role update: composeContent",
      "role update: variables",
    ],
  },
  {
    name: "a node's key",
    holders: "that node",
    allows: "fetching the database and new keys as that node. The keys of its tunnels are derived from it",
    replacedBy: "holder",
    command: "muster node remove NAME",
    note: "Then let it join again",
    files: { "certificate.key": "text" },
  },
  {
    name: "token for a role's keys",
    holders: "the role's programs",
    allows: "using those keys on that node, while it owns the role",
    replacedBy: "holder",
    command: "muster node remove NAME",
    note: "It is derived from the node's key",
  },
  {
    name: "user token, client certificate",
    holders: "the user",
    allows: "that user's access",
    replacedBy: "holder",
    command: "muster user token NAME",
    note: "A certificate is changed with the user's settings",
  },
  {
    name: "password that joins a domain",
    holders: "its owner. It is not stored",
    allows: "that account's rights in the domain",
    replacedBy: "holder",
    note: "Change it in the domain",
    places: ["cluster join-domain: password"],
  },
  {
    name: "key and authority of load balancing",
    holders: "all balanced hosts, in nlb/",
    allows: "full control of that load balancing cluster",
    replacedBy: "holder",
    note: "Create that cluster again",
  },
];
