# The trial restarts all programs of this machine. Each check then succeeds only if the same processes still run.
set -e
pids() { systemctl show --property=MainPID --value 'greenhouse@*'; }
started="${RUNTIME_DIRECTORY:-/run}/greenhouse.pids"
if [ "$LYRE_UPDATE_STEP" != check ]; then
  systemctl restart 'greenhouse@*'
  pids > "$started"
fi
[ -s "$started" ] || { echo 'no program runs here to try the version: enable one, such as greenhouse@sensor-1' >&2; exit 1; }
# A program that has ended has the pid 0, or a new one.
[ "$(pids)" = "$(cat "$started")" ] && ! pids | grep -qx 0
