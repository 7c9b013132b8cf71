# shellcheck shell=bash disable=SC2154
# Lyre beside libzmq, czmq, pyzmq, zyre.js and its last release. The tests build that from
# the history of this clone.

# The tests compile a hub and a client of czmq.
debian gcc pkg-config libczmq-dev python3-zmq
npm_packages test/interop
on_newest meanwhile plain 1200 npx tsc -p test/interop
# Otherwise each file that needs a release would build it at the same time.
on_newest plain 600 node --import tsx --eval "import('./test/interop/release.ts').then((it) => it.buildRelease(it.NEWEST_RELEASE))"
bun=$(runtime Bun "$(npm_binary @oven/bun-linux-x64 1 bun)")
tests no-skips 900 env LYRE_OTHER_RUNTIMES="$bun" "${tap[@]}" test/interop/*.test.ts
