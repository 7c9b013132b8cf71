# shellcheck shell=bash disable=SC2154
# A seed is the same run on all versions of Node.js and on ARM, and each version reads the databases
# of the others.

use_other_nodes
tests may-skip 1200 "${tap[@]}" test/sim/digest.slow.test.ts test/src/log-store/database.test.ts
