# shellcheck shell=bash disable=SC2154
# Fresh seeds of the random scenarios of shared data: documents, maps, the list of devices, live
# values and feeds.

on_newest tests no-skips 1700 env "LYRE_SEEDS=$fresh_seeds" "${tap[@]}" --jobs=2 --timeout=1500 \
  test/src/libraries/documents/yjs.slow.test.ts \
  test/src/libraries/maps/faults.slow.test.ts \
  test/src/libraries/maps/links.slow.test.ts \
  test/src/libraries/devices/faults.slow.test.ts \
  test/src/node/values/values.slow.test.ts \
  test/src/libraries/feeds/scenario.slow.test.ts \
  test/src/libraries/feeds/store/faults.slow.test.ts
