# shellcheck shell=bash disable=SC2154
# The simulator with fixed seeds for each workload at each fidelity.

# The newest Node.js is faster. The stage `versions` proves that a seed is the same run on all
# versions.
newest=$(PATH=$(path_with_node "$newest_node") command -v node)
sim=("$newest" dist/src/cli/main.js sim --repro "$temporary")
for workload in "${workloads[@]}"; do
  for fidelity in wire message; do
    meanwhile plain 1200 "${sim[@]}" --workload "$workload" --fidelity "$fidelity" --seeds 1..2 --nodes 8 --minutes 4
  done
done
meanwhile plain 1200 "${sim[@]}" --faults swarm,mtu,breaks=20000 --seeds 1..3 --nodes 6 --minutes 4
