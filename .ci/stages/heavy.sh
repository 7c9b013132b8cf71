# shellcheck shell=bash disable=SC2154
# The files that are written as quick tests, but take too long for `npm test`.

on_newest plain 300 npm run pretest
as_user_on_oldest
with_compile_cache tests may-skip 1200 "${as_user[@]}" "${tap[@]}" test/suites/heavy/*.test.ts
only_results
