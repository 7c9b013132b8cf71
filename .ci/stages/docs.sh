# shellcheck shell=bash disable=SC2154
# The programs and commands of the guide.

on_newest plain 300 npm run pretest
mapfile -t chosen < <(slow_tests docs)
with_compile_cache tests may-skip 1200 "${tap[@]}" "${chosen[@]}"
