# shellcheck shell=bash disable=SC2154
# The slow tests with real sockets, processes and memory: churn, floods and leaks.

on_newest plain 300 npm run pretest:slow
mapfile -t chosen < <(slow_tests slow)
tests may-skip 1200 "${tap[@]}" "${chosen[@]}"
