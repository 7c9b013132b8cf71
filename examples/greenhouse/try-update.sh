# A version passes if all programs of this machine start with it, and still run 20 seconds later.
set -e
pids() { systemctl show --property=MainPID --value 'greenhouse@*'; }
systemctl restart 'greenhouse@*'
started=$(pids)
sleep 20
# A program that has ended has the pid 0, or a new one.
[ "$(pids)" = "$started" ] && ! pids | grep -qx 0
