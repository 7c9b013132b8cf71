# shellcheck shell=bash disable=SC2154
# The packed package in other projects, bundlers and runtimes.

npm_packages test/package
use_other_nodes
# These packages contain the binaries; `bun` and `deno` only choose one.
deno=$(npm_binary @deno/linux-x64-glibc 2 deno)
runtimes=$(
  runtime Bun "$(npm_binary @oven/bun-linux-x64 1 bun)"
  runtime Deno "${deno:+$deno run --allow-all}"
)
tests no-skips 900 env LYRE_OTHER_RUNTIMES="$runtimes" "${tap[@]}" test/package/*.test.ts
