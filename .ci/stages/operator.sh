# shellcheck shell=bash disable=SC2154
# Twenty edits of a project in the order of a fresh seed, each deployed to stand-ins for machines.
# Then changes to the methods of a service, and new SD cards.

mapfile -t chosen < <(slow_tests operator)
tests no-skips 3000 env "LYRE_SEEDS=${fresh_seeds%..*}" "${tap[@]}" --timeout=1500 "${chosen[@]}"
