/**
 * A shell that kills the command and its descendants if this process dies, or stands still until its lock expires. It is
 * no Node.js process, so that a `killall node` leaves it to its work.
 */
import { type ChildProcess, spawn } from "node:child_process";

/** What the watchdog has to kill, and when. */
export interface Orders {
  /** The time after which it kills even if this process lives. */
  readonly withinMs: number;
  /** The command's pid, its negated process group if it has its own, or undefined. */
  readonly target: number | undefined;
  /** The start times of the known processes by pid, on Linux. */
  readonly members: ReadonlyMap<number, number>;
}

/**
 * Each line of input has the orders, and an empty one dismisses the watchdog. `$0` is the marker in the environment.
 *
 * On Linux, `end` finds processes as `ProcessTree` does: fields 2, 4 and 20 behind the name in `stat` are the parent, the
 * session and the start time. It stops each one first, so that none can fork, or orphan a child, before it is killed.
 *
 * Linux may cut a name inside a letter, and in a UTF-8 locale `grep` would omit that line as binary. The caller's PATH
 * may lack `grep` and `sleep`.
 */
const script = `
trap '' HUP INT QUIT TERM
export LC_ALL=C PATH="/usr/bin:/bin:$PATH"
newline='
'
end() {
  kill -s STOP -- $target
  found=' ' before= spaces=$IFS
  while [ "$found" != "$before" ]; do
    before=$found
    marked=$(grep -ls -e "$0" /proc/[0-9]*/environ)
    table=$(grep -s '' /proc/[0-9]*/stat /dev/null)
    set -f; IFS=$newline
    for row in $table; do
      IFS=$spaces path=\${row%%/stat:*}
      pid=\${path#/proc/}
      case $found in *" $pid "*) continue ;; esac
      set -- \${row##*) }
      [ $# -ge 20 ] || continue
      case "$marked $members $found" in
        *"$path/"* | *" $pid:\${20} "* | *" $2 "*) ;;
        *) [ "-$4" = "$target" ] || continue ;;
      esac
      kill -s STOP "$pid"
      found="$found$pid "
    done
    set +f; IFS=$spaces
  done
  kill -s KILL -- $target $found
}
cancel() { [ -z "$timer" ] || { kill -s USR2 "$timer"; wait "$timer"; }; }
timer= target= members=
while read -r seconds next known; do
  cancel
  [ -n "$seconds" ] || exit
  target=\${next#none} members=$known
  (
    trap 'kill -s KILL $!; wait $!; exit' USR2
    sleep "$seconds" & wait $! && trap '' USR2 && end
  ) &
  timer=$!
done
cancel
end`;

export class Watchdog {
  readonly #shell: ChildProcess;

  constructor(marker: string) {
    this.#shell = spawn("/bin/sh", ["-c", script, marker], { stdio: ["pipe", "ignore", "ignore"], detached: true });
    // An image without a shell has no watchdog.
    this.#shell.on("error", () => undefined).unref();
    this.#shell.stdin?.on("error", () => undefined);
  }

  order({ withinMs, target, members }: Orders): void {
    const known = Array.from(members, ([pid, startTime]) => `${pid}:${startTime}`);
    this.#shell.stdin?.write(`${[(Math.max(0, withinMs) / 1000).toFixed(3), target ?? "none", ...known].join(" ")}\n`);
  }

  dismiss(): void {
    this.#shell.stdin?.end("\n");
  }
}
