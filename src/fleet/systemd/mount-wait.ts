// Lets a program wait until the disks of `writable` are mounted.

/** Twice the time after which systemd gives up on a disk or a server by default. */
const WAIT_SECONDS_MAX = 180

/**
 * A script that waits while systemd is about to mount something at, above or below the folders that
 * are its arguments. After one wait in vain, programs no longer wait until the next boot.
 *
 * No setting of a unit does this. `RequiresMountsFor=` fails without the disk, systemd 252 lacks
 * `WantsMountsFor=`, and `After=` waits for ever for a dead server that is mounted with `bg`.
 */
export function mountWaitScript(app: string): string {
  return `(
  set -f
  late="$RUNTIME_DIRECTORY/../lyre-${app}.late-disk" mounts= seconds=0
  for folder; do
    for path in "$folder" "$(timeout -s KILL 5 realpath -m "$folder")"; do
      [ -z "$path" ] || mounts="$mounts $(systemd-escape --path "$path")-*.mount"
      while [ \${#path} -gt 1 ]; do
        mounts="$mounts $(systemd-escape --path "$path").mount"
        path=$(dirname "$path")
      done
    done
  done
  while [ -n "$mounts" ] && [ ! -e "$late" ] && systemctl list-jobs --no-legend -- $mounts | grep -q mount; do
    [ $seconds != 0 ] || echo "lyre: waiting for the disks of $*"
    if [ $((seconds += 1)) -gt ${WAIT_SECONDS_MAX} ]; then
      echo "lyre: starting although a disk of $* is not mounted yet"
      touch "$late"
      break
    fi
    sleep 1
  done
) || true
`
}
