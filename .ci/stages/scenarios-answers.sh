# shellcheck shell=bash disable=SC2154
# Fresh seeds of the questions that a new node asks, on each kind of link.

on_newest tests no-skips 1700 env "LYRE_SEEDS=$fresh_seeds" "${tap[@]}" --timeout=1500 test/src/node/lists/answers.slow.test.ts
