# shellcheck shell=bash disable=SC2154
# The programs and commands of the guide.

on_newest plain 300 npm run pretest
mapfile -t chosen < <(slow_tests docs)
tests may-skip 1200 "${tap[@]}" "${chosen[@]}"
