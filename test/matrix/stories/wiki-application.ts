import { digestOf, part } from "../../../src/lab/kernel/cache.ts";
import type { Progress } from "../../../src/lab/kernel/cache.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { aptInstall, sh } from "./whole-site.ts";

/** MediaWiki and MariaDB as two images of Debian's packages, the compose file that joins them, and their hosts. */

const REGISTRY_HOST = "10.77.0.254";
const REGISTRY = `${REGISTRY_HOST}:5000`;

/** Like the official image, it starts as root, prepares an empty volume, and then changes its user. */
const DATABASE_ENTRY = String.raw`#!/bin/sh
set -e
install -d -o mysql -g mysql /run/mysqld /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --skip-test-db
cat > /run/mysqld/init.sql <<END
create database if not exists wiki;
create user if not exists wiki identified by '$(cat "$MARIADB_PASSWORD_FILE")';
grant all on wiki.* to wiki;
END
exec mariadbd --user=mysql --bind-address=0.0.0.0 --skip-name-resolve --init-file=/run/mysqld/init.sql "$@"`;

const WIKI_ENTRY = String.raw`#!/bin/sh
set -e
if [ ! -e /config/LocalSettings.php ]; then
  php /usr/share/mediawiki/maintenance/install.php --dbserver db --dbname wiki --dbuser wiki \
    --dbpassfile /run/secrets/password --passfile /run/secrets/password --server "$WIKI_SERVER" \
    --scriptpath /mediawiki --confpath /config "$WIKI_NAME" admin
  echo 'require "/etc/mediawiki/site.php";' >> /config/LocalSettings.php
  sync /config/LocalSettings.php /config
fi
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR" "$APACHE_LOCK_DIR"
exec apache2 -DFOREGROUND`;

/** Translations are most of MediaWiki's files, and a host in user-mode Linux unpacks slowly. */
const LEFT_OUT = `path-exclude=/usr/share/doc/*
path-exclude=/usr/share/locale/*
path-exclude=/usr/share/man/*
path-exclude=/usr/share/mediawiki/*/i18n/*.json
path-include=/usr/share/mediawiki/*/i18n/en.json
path-include=/usr/share/mediawiki/*/i18n/*/en.json`;

const SCRIPT = String.raw`
printf '%s\nforce-unsafe-io\n' "$LEFT_OUT" > dpkg.conf
build() {
  unshare --mount --pid --fork --kill-child mmdebstrap --mode=root --format=directory --variant=essential \
    --dpkgopt="$PWD/dpkg.conf" --include="$2" bookworm "$1" >&2
  printf '%s\n' "$3" | install /dev/stdin "$1/entry"
  rm -f "$1"/etc/resolv.conf "$1"/etc/hostname "$1"/etc/apt/sources.list
}
build mariadb mariadb-server "$DATABASE_ENTRY"
rm -r mariadb/var/lib/mysql/*
build mediawiki mediawiki,apache2,libapache2-mod-php,php-mysql "$WIKI_ENTRY"
rm -r mediawiki/usr/share/mediawiki/extensions-core/*
mkdir mediawiki/config
ln -s /config/LocalSettings.php mediawiki/etc/mediawiki/LocalSettings.php
for name in mariadb mediawiki; do tar -C $name --numeric-owner -cf "$OUT/$name.tar" .; done`;

/** Runs in namespaces of its own, so that the registry and Podman's mounts end with it. */
const PUSH = String.raw`
ip link set lo up
echo "{ version: 0.1, http: { addr: 'localhost:5000' }, storage: { filesystem: { rootdirectory: $OUT } } }" > r.yml
docker-registry serve r.yml 2> /dev/null >&2 &
local_podman() { podman --root "$PWD/root" --runroot /run/podman --tmpdir /run/libpod "$@"; }
mount -t tmpfs images /run
entry='ENTRYPOINT ["/entry"]'
local_podman import -q -c "$entry" -c 'VOLUME /var/lib/mysql' "$FILES/mariadb.tar" mariadb:1
local_podman import -q -c "$entry" -c 'VOLUME /config' "$FILES/mediawiki.tar" mediawiki:1
mkdir next
echo 2 > next/version
printf 'FROM mediawiki:1\nCOPY version /var/www/html/\n' > next/Containerfile
local_podman build -q --pull=never --isolation chroot --tag mediawiki:2 next
for name in mariadb:1 mediawiki:1 mediawiki:2; do
  local_podman push -q --tls-verify=false $name localhost:5000/$name
done`;

/**
 * Builds `mariadb:1`, `mediawiki:1` and `mediawiki:2`, unless they are cached. The last has one more layer, with the
 * page /version.
 *
 * @returns the storage directory of a `docker-registry` that has them
 */
export async function prepareWikiImages(progress?: Progress): Promise<string> {
  const variables = { DATABASE_ENTRY, WIKI_ENTRY, LEFT_OUT };
  const name = `wiki-${digestOf(SCRIPT + JSON.stringify(variables))}`;
  const FILES = await part({ name, what: "Installing MediaWiki and MariaDB", script: SCRIPT, variables }, progress);
  const script = 'OUT=$OUT unshare --net --mount-proc --pid --fork --kill-child bash -ec "$PUSH" >&2';
  const what = "Making images of them";
  return part({ name: `${name}-${digestOf(PUSH)}`, what, script, variables: { FILES, PUSH } }, progress);
}

/** The files of one copy of the application, by name. */
function wikiProject(name: string, address: string): Record<string, string> {
  return {
    ".env": `NAME=${name}\nADDRESS=${address}\n`,
    "password.txt": `password-of-${name}`,
    // By default it reserves 8 TiB of addresses, which user-mode Linux does not have.
    "memory.cnf": "[mariadbd]\ninnodb_buffer_pool_size = 32M\ninnodb_buffer_pool_size_max = 64M\n",
    "site.php": "<?php\n$wgRateLimits = [];\n$wgJobRunRate = 0;\n",
    "compose.yaml": `services:
  db:
    image: ${REGISTRY}/mariadb:1
    restart: unless-stopped
    command: --innodb-log-file-size=16M
    environment:
      MARIADB_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    volumes: ["db:/var/lib/mysql", "./memory.cnf:/etc/mysql/conf.d/memory.cnf:ro"]
    stop_grace_period: 1m
    healthcheck:
      test: mariadb-admin --host=127.0.0.1 --user=wiki --password="$$(cat /run/secrets/password)" ping
      interval: 30s
      timeout: 30s
      start_period: 5m
  wiki:
    image: ${REGISTRY}/mediawiki:\${VERSION:-1}
    restart: unless-stopped
    environment:
      WIKI_NAME: \${NAME}
      WIKI_SERVER: http://\${ADDRESS}
    secrets: [password]
    ports: ["80:80"]
    pids_limit: 60
    volumes:
      - config:/config
      - ./site.php:/etc/mediawiki/site.php:ro
    depends_on:
      db: { condition: service_healthy }
volumes: { db: {}, config: {} }
secrets:
  password: { file: ./password.txt }
`,
  };
}

/** Writes the files of one copy to /root/NAME. */
export async function writeWikiProject(node: LabHost, name: string, address: string): Promise<void> {
  for (const [file, input] of Object.entries(wikiProject(name, address)))
    await sh(node, `mkdir -p /root/${name}; cat > /root/${name}/${file}`, { input });
}

/** Starts the witness daemon, and creates the account for backups. */
export async function prepareWitness(witness: LabHost): Promise<void> {
  await sh(witness, "systemctl enable --now muster-witness; useradd -m backups; mkdir /home/backups/.ssh");
}

/** Serves the images from the lab's client. */
export async function startRegistry({ client }: Lab, images: string): Promise<void> {
  const storage = `{ filesystem: { rootdirectory: "${images}" } }`;
  const input = `{ version: 0.1, http: { addr: "${REGISTRY}" }, storage: ${storage} }`;
  await sh(client, `ip address add ${REGISTRY_HOST}/24 dev eth0; cat > /tmp/registry.yml`, { input });
  client.spawn(["docker-registry", "serve", "/tmp/registry.yml"], { stdio: "ignore" });
  await sh(client, `curl --silent --retry 10 --retry-connrefused http://${REGISTRY}/v2/`);
}

/** Lets a node pull from the registry, and back up to the witness. */
export async function prepareNode(node: LabHost, witness: LabHost): Promise<void> {
  const key = await sh(
    node,
    "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub; " +
      "ssh-keyscan -T 60 10.77.0.3 > /root/.ssh/known_hosts",
  );
  await sh(witness, "cat >> /home/backups/.ssh/authorized_keys", { input: `${key}\n` });
  await aptInstall(node, "muster-containers muster-backup");
  const input = `[[registry]]\nlocation = "${REGISTRY}"\ninsecure = true\n`;
  await sh(node, "cat > /etc/containers/registries.conf.d/lab.conf", { input });
}
