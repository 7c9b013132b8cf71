# shellcheck shell=bash disable=SC2154
# Twenty edits of a project, each deployed to stand-ins for machines.

on_newest plain 300 npm run pretest:slow
mapfile -t chosen < <(slow_tests operator)
tests may-skip 1600 "${tap[@]}" --timeout=1500 "${chosen[@]}"
