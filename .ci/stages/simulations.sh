# shellcheck shell=bash disable=SC2154
# The slow tests of the node and the libraries, with a fixed sample of their random scenarios.

mapfile -t chosen < <(slow_tests simulations)
# More jobs than cores would gain nothing here, and bring each file closer to its time limit.
with_compile_cache tests may-skip 1700 "${tap[@]}" --jobs=2 "${chosen[@]}"
