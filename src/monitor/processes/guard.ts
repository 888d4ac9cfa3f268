import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { sleepMs } from "../../platform/clock.ts";

/**
 * A small shell process beside each monitor that kills the roles' processes when the monitor no longer can: it reads
 * what runs from a pipe whose other end only the monitor holds, and acts when the pipe closes. It is in a session of
 * its own and holds no lock, no output and no connection of other processes.
 *
 * Lines: `expect SLOT TOKEN MARK` (before a start), `add SLOT GROUP STARTTICKS` (after it), `made SLOT DIRECTORY` (a
 * control group, to be removed), `remove SLOT`. A slot is a small number that names the variables of one start, so a
 * line costs the same however many are guarded. A guard that lags behind its pipe would kill late.
 *
 * A process group is signalled only while its leader is the process that was added (or gone: then a new process cannot
 * have got its number, because the group still uses it). What left the groups is found by token and mark until two
 * scans in a row find nothing. Then the units of the roles are stopped (see role-units.ts), and what systemd had just
 * started for them.
 */
const guardScript = `
trap '' HUP INT TERM QUIT TSTP
set -f
newline='
'
space=' '
slots=0
IFS=$space
# shellcheck disable=SC2034 # used by eval
while read -r verb slot fields; do
  case $verb in
    expect)
      [ "$slot" -lt "$slots" ] || slots=$((slot + 1))
      eval "expect$slot=\\$fields\\$newline" ;;
    add|made) eval "$verb$slot=\\$$verb$slot\\$fields\\$newline" ;;
    remove) eval "expect$slot= add$slot= made$slot=" ;;
  esac
done
expected='' groups='' made=''
while [ "$slots" -gt 0 ]; do
  slots=$((slots - 1))
  expected=$expected\\$expect$slots groups=$groups\\$add$slots made=$made\\$made$slots
done
eval "expected=$expected groups=$groups made=$made"
[ -n "$expected$groups" ] || exit 0
IFS=$newline
for entry in $made; do
  file=$entry/cgroup.kill
  [ ! -e "$file" ] || echo 1 > "$file"
done
for entry in $groups; do
  IFS=$space
  # shellcheck disable=SC2086 # split into its fields
  set -- $entry
  group=$1 started=$2
  if { read -r stat < "/proc/$group/stat"; } 2>/dev/null; then
    # shellcheck disable=SC2086 # likewise
    set -- \${stat##*) }
    [ "\${20}" = "$started" ] || continue
  fi
  kill -s KILL -- "-$group" 2>/dev/null
done
IFS=$newline
set --
marks=''
for entry in $expected; do
  set -- "$@" -e "MUSTER_ROLE_TOKEN=\${entry%% *}"
  mark=\${entry#* }
  [ "$mark" = 0 ] || marks="$marks|$mark"
done
IFS=$space$newline
set +f
sweep() {
  empty=0 scans=0
  while [ $empty -lt 2 ] && [ $scans -lt 200 ]; do
    scans=$((scans + 1)) found=0
    for file in $(
      grep -lszxF "$@" /proc/[0-9]*/environ
      [ -z "$marks" ] || grep -lsE "^Max file locks +(\${marks#|}) " /proc/[0-9]*/limits
    ); do
      process=\${file#/proc/}
      process=\${process%%/*}
      { read -r stat < "/proc/$process/stat"; } 2>/dev/null || continue
      case \${stat##*) } in Z*|X*) continue ;; esac
      kill -s KILL "$process" 2>/dev/null
      found=1
    done
    if [ $found = 0 ]; then empty=$((empty + 1)); else empty=0; fi
    [ $empty -ge 2 ] || sleep 0.02
  done
}
sweep "$@"
# As in role-units.ts: what a dead monitor has ordered reaches systemd before these.
export SYSTEMCTL_FORCE_BUS=1
for file in $(grep -lswF "$@" /run/systemd/system/*.service.d/zz-muster-*.conf); do
  unit=\${file%.d/*} round=0
  timeout 5 systemctl stop "$(sed -n 's/^BindsTo=//p' "$file")"
  while sweep "$@"; [ -e "$file" ] && [ $round -lt 50 ]; do
    case $(timeout 5 systemctl show --property=ActiveState --value "\${unit##*/}") in
      inactive|failed)
        rm -f "$file"
        systemctl reset-failed "\${unit##*/}" ;;
    esac
    round=$((round + 1))
    sleep 0.1
  done
done
IFS=$newline
for entry in $made; do
  round=0
  until find "$entry" -type d -delete || [ ! -d "$entry" ] || [ $round -ge 200 ]; do
    round=$((round + 1))
    sleep 0.02
  done
done
`;

export interface GuardedGroup {
  readonly processGroup: number;
  readonly startTicks: number;
}

interface Guarded {
  readonly slot: number;
  readonly mark: bigint;
  readonly groups: GuardedGroup[];
  /** Directories of control groups. */
  readonly made: string[];
}

/** The monitor's end of its guard; a guard that dies is replaced and sent everything again. */
export class Guard {
  readonly #identity: string;
  readonly #guarded = new Map<string, Guarded>();
  readonly #freeSlots: number[] = [];
  #process: ChildProcess | null = null;
  #stopped = false;
  #restarts = 0;

  /** @param identity value of MUSTER_MONITOR, by which leftovers of a node are found */
  constructor(identity: string) {
    this.#identity = identity;
  }

  get processId(): number | null {
    return this.#process?.pid ?? null;
  }

  start(): void {
    const guard = spawn("sh", ["-c", 'eval "$MUSTER_GUARD"', "muster-guard"], {
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
      env: { PATH: process.env["PATH"] ?? "/usr/bin:/bin", MUSTER_MONITOR: this.#identity, MUSTER_GUARD: guardScript },
    });
    this.#process = guard;
    guard.on("error", () => void this.#replace(guard));
    guard.stdin?.on("error", () => undefined);
    guard.on("exit", () => void this.#replace(guard));
    for (const [token, { slot, mark, groups, made }] of this.#guarded) {
      this.#send(`expect ${slot} ${token} ${mark}`);
      for (const group of groups) this.#send(`add ${slot} ${group.processGroup} ${group.startTicks}`);
      for (const directory of made) this.#send(`made ${slot} ${directory}`);
    }
  }

  /** To be called before the first process is started: it might be the last thing this monitor does. */
  expect(token: string, mark: bigint): void {
    const { slot } = this.#guarded.getOrInsertComputed(token, () => ({
      slot: this.#freeSlots.pop() ?? this.#guarded.size,
      mark,
      groups: [],
      made: [],
    }));
    this.#send(`expect ${slot} ${token} ${mark}`);
  }

  add(token: string, group: GuardedGroup): void {
    const guarded = this.#guarded.get(token);
    if (guarded === undefined) return;
    guarded.groups.push(group);
    this.#send(`add ${guarded.slot} ${group.processGroup} ${group.startTicks}`);
  }

  /** A control group was made for it; before anything is in it. */
  made(token: string, directory: string): void {
    const guarded = this.#guarded.get(token);
    if (guarded === undefined) return;
    guarded.made.push(directory);
    this.#send(`made ${guarded.slot} ${directory}`);
  }

  /** The tree is proven gone. */
  remove(token: string): void {
    const guarded = this.#guarded.get(token);
    if (guarded === undefined) return;
    this.#guarded.delete(token);
    this.#freeSlots.push(guarded.slot);
    this.#send(`remove ${guarded.slot}`);
  }

  /** Stops the guard, which first kills the processes that it still guards. */
  async stop(): Promise<void> {
    this.#stopped = true;
    const guard = this.#process;
    if (guard?.pid === undefined || guard.exitCode !== null || guard.signalCode !== null) return;
    const exited = new Promise<void>((resolve) => guard.once("exit", () => resolve()));
    guard.stdin?.end();
    await exited;
  }

  /** Small writes to a pipe reach the kernel before this returns, so they outlive this process. */
  #send(line: string): void {
    this.#process?.stdin?.write(`${line}\n`);
  }

  async #replace(guard: ChildProcess): Promise<void> {
    if (this.#stopped || guard !== this.#process) return;
    // No limit on how often: without a guard a role could outlive its monitor. But never in a tight loop.
    this.#restarts++;
    await sleepMs(Math.min(10 * this.#restarts, 1000));
    if (!this.#stopped) this.start();
  }
}
