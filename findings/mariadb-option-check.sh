#!/usr/bin/env bash
# mariadbd 10.11.19 (Debian 12, mariadb-server-core 1:10.11.19-0+deb12u1)
#
# Guess:  "mariadbd --help --verbose", the usual check of option files before a restart, fails for every option that
#         keeps the server from starting.
# Real:   it exits with 7 for an unknown option, but with 0 for a wrong value of an InnoDB option. It only prints an
#         error and disables InnoDB. The server itself refuses to start with that file.
# Consequence: a restart that trusts the exit code stops a working server, which then stays down.
#
# Seen:
#   no_such_setting=1: check exits with 7, 1 error lines; the server does not start
#   innodb_buffer_pool_size=lots: check exits with 0, 3 error lines; the server does not start
#   innodb_buffer_pool_size=16M: check exits with 0, 0 error lines; the server starts
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download mariadb-server-core=1:10.11.19-0+deb12u1 liburing2 libnuma1 libpmem1 libndctl6 libdaxctl1 >log 2>&1 || { cat log; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
export LD_LIBRARY_PATH=$T/x/usr/lib/x86_64-linux-gnu
try() {
  rm -rf data; mkdir data
  printf '[mysqld]\n%s\n' "$1" >my.cnf
  server=(x/usr/sbin/mariadbd --defaults-file="$T/my.cnf" --basedir="$T/x/usr" --datadir="$T/data" --user="$(id -un)")
  code=0; "${server[@]}" --help --verbose >/dev/null 2>errors || code=$?
  # With --bootstrap it starts its engines, runs the empty input, and exits.
  if "${server[@]}" --bootstrap --innodb-log-file-size=4M </dev/null >log 2>&1; then starts=starts; else starts="does not start"; fi
  echo "$1: check exits with $code, $(grep -c '\[ERROR\]' errors) error lines; the server $starts"
}
seen=$(for option in no_such_setting=1 innodb_buffer_pool_size=lots innodb_buffer_pool_size=16M; do try "$option"; done)
echo "$seen"
[ "$seen" = "$expected" ]
