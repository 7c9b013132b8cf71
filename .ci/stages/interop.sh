# shellcheck shell=bash disable=SC2154
# Lyre beside libzmq, czmq, pyzmq, zyre.js and its last release. The tests
# build those from the history of this clone.

# The tests compile a hub and a client of czmq.
debian gcc pkg-config libczmq-dev python3-zmq
npm_packages test/interop
on_newest meanwhile plain 1200 npx tsc -p test/interop
bun=$(runtime Bun "$(npm_binary @oven/bun-linux-x64 1 bun)")
tests no-skips 900 env LYRE_OTHER_RUNTIMES="$bun" "${tap[@]}" test/interop/*.test.ts
