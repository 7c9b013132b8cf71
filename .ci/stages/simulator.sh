# shellcheck shell=bash disable=SC2154
# The slow tests of the simulator, of its workloads and of the fuzzer.

npm_packages test/clients
mapfile -t chosen < <(slow_tests simulator)
# More jobs than cores would gain nothing here, and bring each file closer to its time limit.
with_compile_cache tests may-skip 1700 "${tap[@]}" --jobs=2 "${chosen[@]}"
