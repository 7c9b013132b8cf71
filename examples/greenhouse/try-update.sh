# A version passes if all programs of this machine start with it, and still run 20 seconds later.
set -e
pids() { systemctl show --property=MainPID --value 'greenhouse@*'; }
systemctl restart 'greenhouse@*'
started=$(pids)
[ -n "$started" ] || { echo 'no program runs here to try the version: enable one, such as greenhouse@sensor-1' >&2; exit 1; }
sleep 20
# A program that has ended has the pid 0, or a new one.
[ "$(pids)" = "$started" ] && ! pids | grep -qx 0
