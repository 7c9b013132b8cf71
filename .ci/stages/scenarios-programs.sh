# shellcheck shell=bash disable=SC2154
# Fresh seeds of the random scenarios of calls, jobs and leaders, and of the example programs.

on_newest tests no-skips 1700 env "LYRE_SEEDS=$fresh_seeds" "${tap[@]}" --jobs=2 --timeout=1500 \
  test/sim/scenarios/greenhouse.slow.test.ts \
  test/src/libraries/jobs/faults.slow.test.ts \
  test/src/libraries/leaders/pump.slow.test.ts \
  test/src/libraries/services/faults.slow.test.ts \
  test/sim/scenarios/shop.slow.test.ts
