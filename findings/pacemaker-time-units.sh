#!/usr/bin/env bash
# Pacemaker 2.1.5 (Debian 12, pacemaker-cli-utils 2.1.5-1+deb12u1)
#
# Guess:  Pacemaker reads a time such as "1m30s" as other programs do, or refuses it.
# Real:   it reads the first number and the first unit and leaves out the rest, without a word from `crm_verify`.
#         Days are not understood at all: such a monitor is never run.
# Consequence: a stop that may take "1m30s" counts as failed after 60 seconds, and the healthy node is fenced. A
#         time-out of "0.5s" becomes 0. Write seconds, or the ISO form PT1M30S for intervals.
#
# Seen (milliseconds in the plan of the cluster):
#   crm_verify: exit code 0
#   interval 1m30s, timeout 1m30s: 60000, 60000
#   interval 1.5m, timeout 0.5s: 60000, 0
#   interval 1d, timeout 60s: never run
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  pacemaker-cli-utils=2.1.5-1+deb12u1 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
export LD_LIBRARY_PATH="$LD_LIBRARY_PATH:$T/usr/lib" PCMK_schema_directory="$T/usr/share/pacemaker" CIB_shadow_dir="$T"
cat >"$T/test.py" <<'TEST'
import os, re, subprocess

T = os.environ["T"]
TIMES = [("1m30s", "1m30s"), ("1.5m", "0.5s"), ("1d", "60s")]
resources = "".join(
    f'<primitive id="r{i}" class="ocf" provider="pacemaker" type="Dummy"><operations>'
    f'<op id="m{i}" name="monitor" interval="{interval}" timeout="{timeout}"/></operations></primitive>'
    for i, (interval, timeout) in enumerate(TIMES))
open(T + "/cib.xml", "w").write(f"""
<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1"><configuration>
<crm_config><cluster_property_set id="s"><nvpair id="s1" name="stonith-enabled" value="false"/></cluster_property_set>
</crm_config><nodes><node id="1" uname="n1"/></nodes><resources>{resources}</resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>""")
print("crm_verify: exit code", subprocess.run(["crm_verify", "-V", "-x", T + "/cib.xml"]).returncode)
simulate = ["crm_simulate", "-R", "-x", T + "/cib.xml", "-G", T + "/plan.xml"]
subprocess.run(simulate, stdout=subprocess.DEVNULL, check=True)
plan = open(T + "/plan.xml").read()
for i, (interval, timeout) in enumerate(TIMES):
    found = re.search(rf'operation_key="r{i}_monitor_([1-9]\d*)".*?CRM_meta_timeout="(\d+)"', plan, re.S)
    print(f"interval {interval}, timeout {timeout}:", ", ".join(found.groups()) if found else "never run")
TEST
python3 "$T/test.py" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = 'crm_verify: exit code 0
interval 1m30s, timeout 1m30s: 60000, 60000
interval 1.5m, timeout 0.5s: 60000, 0
interval 1d, timeout 60s: never run' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
