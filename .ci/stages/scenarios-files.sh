# shellcheck shell=bash disable=SC2154
# Fresh seeds of the random scenarios of files and updates.

on_newest tests no-skips 1700 env "LYRE_SEEDS=$fresh_seeds" "${tap[@]}" --jobs=2 --timeout=1500 \
  test/src/libraries/files/rights.slow.test.ts \
  test/src/libraries/files/faults.slow.test.ts \
  test/src/libraries/files/kept.slow.test.ts \
  test/src/libraries/updates/deploy.slow.test.ts \
  test/src/libraries/updates/updates.slow.test.ts
