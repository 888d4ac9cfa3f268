import { IS_SAMPLE, sampleOf } from "../../support/sample.ts";
import type { Sampled } from "../../support/sample.ts";

/** Agents that run here with Debian's own packages, and what each needs for that. */
export interface AgentCase extends Sampled {
  /** Its type, as people write it. */
  readonly type: string;
  /** Programs that its packages bring. */
  readonly needs: readonly string[];
  /** Shell; $PLACE is a directory of its own, and nothing that it writes outlasts the test. */
  readonly prepare?: string;
  /** Private properties as NAME=VALUE; $PLACE is replaced. */
  readonly values?: readonly string[];
  /** Shell: succeeds while it is there. */
  readonly serves: string;
  /** Shell: what goes wrong with it. Default: its processes are killed. */
  readonly breaks?: string;
}

const port = (number: number): string => `bash -c 'exec 3<>/dev/tcp/127.0.0.1/${number}'`;
export const CASES: readonly AgentCase[] = [
  {
    type: "ocf:Dummy",
    isSampled: true,
    needs: [],
    values: ["state=$PLACE/state"],
    serves: "test -e $PLACE/state",
    breaks: "rm $PLACE/state",
  },
  {
    type: "ocf:pacemaker:Dummy",
    needs: ["crm_attribute"],
    values: ["state=$PLACE/state"],
    serves: "test -e $PLACE/state",
    breaks: "rm $PLACE/state",
  },
  {
    type: "ocf:symlink",
    needs: [],
    values: ["link=$PLACE/link", "target=/etc/hostname"],
    serves: "test -L $PLACE/link",
    breaks: "rm $PLACE/link",
  },
  {
    type: "ocf:anything",
    needs: ["memcached"],
    values: ["binfile=/usr/bin/memcached", "cmdline_options=-u nobody -l 127.0.0.1 -p 11311"],
    serves: port(11311),
  },
  {
    type: "ocf:IPaddr2",
    isSampled: true,
    needs: ["ip"],
    values: ["ip=10.77.0.50", "nic=v0", "cidr_netmask=24"],
    serves: "ip -o address show | grep -q 10.77.0.50/24",
    breaks: "ip address del 10.77.0.50/24 dev v0",
  },
  {
    type: "ocf:Route",
    needs: ["ip"],
    values: ["destination=10.99.0.0/24", "device=v0"],
    serves: "ip route show | grep -q 10.99.0.0/24",
    breaks: "ip route del 10.99.0.0/24",
  },
  {
    type: "ocf:iface-bridge",
    needs: ["ip", "brctl"],
    values: ["bridge_name=br7"],
    serves: "ip link show br7",
    breaks: "ip link set br7 down; ip link del br7",
  },
  {
    type: "ocf:iface-macvlan",
    needs: ["ip"],
    values: ["device=v0", "name=mv7"],
    serves: "ip link show mv7",
    breaks: "ip link del mv7",
  },
  {
    type: "ocf:Filesystem",
    needs: ["mkfs.ext4", "fuser", "modprobe"],
    prepare: "truncate -s 16M $PLACE/disk && mkfs.ext4 -q $PLACE/disk && mkdir $PLACE/mount",
    values: ["device=$PLACE/disk", "directory=$PLACE/mount", "fstype=ext4", "options=loop"],
    serves: "mountpoint -q $PLACE/mount",
    breaks: "umount $PLACE/mount",
  },
  {
    type: "ocf:apache",
    needs: ["apache2", "curl"],
    prepare: `cat > $PLACE/apache.conf <<X
ServerRoot $PLACE
ServerName localhost
PidFile $PLACE/apache.pid
ErrorLog $PLACE/error.log
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
Listen 127.0.0.1:8081
DocumentRoot /usr/share
X`,
    values: ["configfile=$PLACE/apache.conf", "httpd=/usr/sbin/apache2"],
    serves: port(8081),
  },
  {
    type: "ocf:nginx",
    isSampled: true,
    needs: ["nginx", "curl"],
    prepare: `cat > $PLACE/nginx.conf <<X
pid /run/nginx.pid;
error_log /run/nginx.log;
events {}
http {
  server {
    listen 127.0.0.1:8082;
  }
}
X
mkdir -p /var/log/nginx /var/lib/nginx`,
    values: ["configfile=$PLACE/nginx.conf", "httpd=/usr/sbin/nginx"],
    serves: port(8082),
  },
  { type: "ocf:redis", needs: ["redis-server"], serves: port(6379) },
  {
    type: "ocf:pgsql",
    needs: ["pg_createcluster", "psql"],
    prepare: `ln -s $(ls -d /usr/lib/postgresql/*/bin | tail -1) $PLACE/bin
install -d -o postgres $PLACE/data /run/postgresql
su postgres -s /bin/sh -c "$PLACE/bin/initdb --no-sync -A trust -D $PLACE/data"`,
    values: [
      "pgctl=$PLACE/bin/pg_ctl",
      "psql=$PLACE/bin/psql",
      "pgdata=$PLACE/data",
      "pgport=5544",
      "socketdir=/run/postgresql",
    ],
    serves: port(5544),
  },
  {
    type: "ocf:mysql",
    needs: ["mariadbd-safe"],
    prepare: "install -d -o mysql /var/log/mysql /run/mysqld",
    values: [
      "binary=/usr/bin/mysqld_safe",
      "config=/etc/mysql/my.cnf",
      "log=/var/log/mysql/agent.log",
      "pid=/run/mysqld/mysqld.pid",
      "socket=/run/mysqld/mysqld.sock",
    ],
    serves: port(3306),
  },
  {
    type: "ocf:named",
    needs: ["named", "host"],
    prepare: "install -d -o bind /run/named",
    values: ["named_user=bind", "monitor_request=localhost", "monitor_response=127.0.0.1"],
    serves: port(53),
  },
  {
    type: "ocf:dhcpd",
    needs: ["dhcpd"],
    prepare: `echo 'subnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.100 10.77.0.110; }' > $PLACE/dhcpd.conf
install -d /var/lib/dhcp`,
    values: [
      "config=$PLACE/dhcpd.conf",
      "interface=v0",
      "chrooted=false",
      "user=root",
      "group=root",
      "leases=test.leases",
    ],
    serves: "grep -q :0043 /proc/net/udp",
  },
  {
    type: "ocf:Squid",
    needs: ["squid"],
    values: [
      "squid_exe=/usr/sbin/squid",
      "squid_conf=/etc/squid/squid.conf",
      "squid_pidfile=/run/squid.pid",
      "squid_port=3128",
    ],
    serves: port(3128),
  },
  {
    type: "ocf:rsyncd",
    isSampled: true,
    needs: ["rsync"],
    prepare: "printf 'pid file = /run/rsyncd.pid\\nport = 8730\\naddress = 127.0.0.1\\n' > $PLACE/rsyncd.conf",
    values: ["conffile=$PLACE/rsyncd.conf"],
    serves: port(8730),
    // The agent never starts it again when a pid file was left.
    breaks: "kill $(cat /run/rsyncd.pid)",
  },
  {
    type: "ocf:vsftpd",
    needs: ["vsftpd"],
    prepare:
      "printf '%s\\n' listen=YES listen_ipv6=NO background=YES secure_chroot_dir=/run/vsftpd/empty " +
      "> $PLACE/vsftpd.conf; " +
      "mkdir -p /run/vsftpd/empty",
    values: ["binpath=vsftpd", "conffile=$PLACE/vsftpd.conf"],
    serves: port(21),
    // As with rsyncd.
    breaks: "kill -KILL $(cat /run/vsftpd.pid); rm /run/vsftpd.pid",
  },
  {
    type: "ocf:postfix",
    needs: ["postfix"],
    prepare:
      "cp -n /usr/share/postfix/main.cf.debian /etc/postfix/main.cf || true; postconf inet_interfaces=loopback-only",
    serves: port(25),
  },
  {
    type: "ocf:slapd",
    needs: ["slapd", "ldapsearch"],
    prepare: "install -d -o openldap /run/slapd",
    values: [
      "config=/etc/ldap/slapd.d",
      "user=openldap",
      "group=openldap",
      "services=ldap://127.0.0.1:3899",
      "pidfile=/run/slapd/slapd.pid",
    ],
    serves: port(3899),
  },
  {
    type: "ocf:syslog-ng",
    needs: ["syslog-ng"],
    prepare: `cat > $PLACE/syslog.conf <<X
@version: 3.38
source s { unix-dgram("$PLACE/log"); };
destination d { file("$PLACE/out"); };
log { source(s); destination(d); };
X`,
    values: [
      "configfile=$PLACE/syslog.conf",
      "syslog_ng_binary=/usr/sbin/syslog-ng",
      "syslog_ng_ctl=/usr/sbin/syslog-ng-ctl",
    ],
    serves: "pgrep -x syslog-ng",
  },
];

/** All cases, or the sample of CI. `AGENTS=redis,nginx` chooses by name. */
export function chosenCases(isSample = IS_SAMPLE): readonly AgentCase[] {
  const wanted = process.env["AGENTS"]?.split(",");
  if (wanted === undefined) return sampleOf(CASES, isSample);
  return CASES.filter(({ type }) => wanted.includes(type.replace(/^ocf:/, "")));
}
