# shellcheck shell=bash disable=SC2154
# Lyre beside libzmq, czmq, zyre.js and its own releases. The tests build the releases from the history of this clone.

# The tests compile a hub and a client of czmq.
debian gcc pkg-config libczmq-dev
npm_packages test/interop
meanwhile plain 1200 npx tsc -p test/interop
tests no-skips 900 "${tap[@]}" test/interop/*.test.ts
