# shellcheck shell=bash disable=SC2154
# The slow tests with real sockets, processes and memory: churn, floods and leaks.

on_newest plain 300 npm run pretest:slow
use_mounts
mapfile -t chosen < <(slow_tests slow)
# These also use real processes, and the stage `heavy` runs them only on the other two versions.
if [[ $stage = *@2[24] ]]; then chosen+=(test/suites/heavy/end-to-end.test.ts); fi
# Some of these compute for minutes. With the usual six jobs, two slow cores would not finish them
# within their time limit.
tests may-skip 1200 "${tap[@]}" --jobs=3 --timeout=900 "${chosen[@]}"
