# shellcheck shell=bash disable=SC2154
# Whole machines, in network namespaces.

# The foreign nodes are avahi, zyre.js, and a hub of czmq that the tests compile. sshd and
# chronyd run only in the namespaces.
debian iproute2 iptables avahi-daemon avahi-utils dbus gcc pkg-config libczmq-dev openssh-client openssh-server chrony
npm_packages test/interop
npm_packages test/network/pm2
if succeeds test/network/run true; then
  tests no-skips 600 test/network/run "${tap[@]}" test/network/*.test.ts
else
  skipped "all tests, because network namespaces are not available"
fi
