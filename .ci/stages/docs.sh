# shellcheck shell=bash disable=SC2154
# The programs and commands of the guide.

mapfile -t chosen < <(slow_tests docs)
with_compile_cache tests may-skip 1200 "${tap[@]}" "${chosen[@]}"
