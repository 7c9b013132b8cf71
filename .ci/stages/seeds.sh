# shellcheck shell=bash disable=SC2154
# The simulator with fixed seeds for each workload at each fidelity, and with fresh seeds for two of these in turn.

# The newest Node.js is faster. The stage `slow` proves that a seed is the same run on all versions.
newest=$(PATH=$(path_with_node "$newest_node") command -v node)
sim=("$newest" dist/src/cli/main.js sim --repro "$temporary")
kinds=()
for workload in book flap flashcrowd rolling sleepers roam soak hostile sealed logs; do
  for fidelity in wire message; do
    kinds+=("$workload $fidelity")
  done
done

# A fresh seed that fails is only reported: the judge is sometimes wrong, and no commit should depend on chance.
fresh=$(date -u +%Y%m%d%H%M)
for offset in 0 5; do
  read -r workload fidelity <<<"${kinds[$(((fresh + offset) % ${#kinds[@]}))]}"
  step 120 "${sim[@]}" --workload "$workload" --fidelity "$fidelity" --seeds "$fresh..$((fresh + 9999))" --budget 10s --minutes 6 ||
    echo "== a fresh seed failed: add it to test/sim/seeds.ts, with its options"
done

for kind in "${kinds[@]}"; do
  read -r workload fidelity <<<"$kind"
  meanwhile plain 1200 "${sim[@]}" --workload "$workload" --fidelity "$fidelity" --seeds 1..2 --nodes 8 --minutes 4
done
meanwhile plain 1200 "${sim[@]}" --faults swarm,mtu,breaks=20000 --seeds 1..3 --nodes 6 --minutes 4
