# shellcheck shell=bash disable=SC2154
# The libraries beside those of the releases that the stage `interop` has no time to build.

for commit in 4158f23f 54404f15 a3073eac; do
  tests no-skips 600 env LYRE_RELEASE=$commit "${tap[@]}" test/interop/libraries.test.ts
done
