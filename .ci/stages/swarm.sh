# shellcheck shell=bash disable=SC2154
# Fresh seeds of each workload of the simulator. A seed that fails goes into test/sim/seeds.ts, with
# its options.

for workload in "${workloads[@]}"; do
  on_newest plain 900 node dist/src/cli/main.js sim --repro "$temporary" --workload "$workload" --seeds "$fresh_seeds" --nodes 6 --minutes 2
done
