# shellcheck shell=bash disable=SC2154
# Whole machines, in network namespaces.

# One of the foreign nodes is a hub of czmq, which the tests compile.
debian iproute2 iptables avahi-daemon avahi-utils dbus gcc pkg-config libczmq-dev
if test/network/run true; then
  tests no-skips 600 test/network/run "${tap[@]}" test/network/*.test.ts
else
  skipped "all tests, because network namespaces are not available"
fi
