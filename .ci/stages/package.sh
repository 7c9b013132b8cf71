# shellcheck shell=bash disable=SC2154
# The packed package in other projects, bundlers and runtimes.

npm_packages test/package
use_other_nodes
use_tarball
# These packages contain the binaries; `bun` and `deno` only choose one.
deno=$(npm_binary @deno/linux-x64-glibc 2 deno)
runtimes=$(
  runtime Bun "$(npm_binary @oven/bun-linux-x64 1 bun)"
  runtime Deno "${deno:+$deno run --allow-all}"
)
# These files compile and install, and have steps of their own. One is the stage `contents`.
patient=(test/package/{contents,install,types}.test.ts)
mapfile -t others < <(printf '%s\n' test/package/*.test.ts "${patient[@]}" | sort | uniq --unique)
tests no-skips 900 env LYRE_OTHER_RUNTIMES="$runtimes" "${tap[@]}" "${others[@]}"
on_newest meanwhile tests no-skips 1200 "${one_file[@]}" test/package/types.test.ts
tests no-skips 600 "${one_file[@]}" test/package/install.test.ts
# npm 12 has stricter defaults for git and for scripts, and does not run on Node.js 20.
npm_12=$(npm_binary npm 12 npm-cli.js)
tests no-skips 600 env LYRE_NPM_VERSION=12 PATH="${npm_12%/npm/bin/*}/.bin:$(path_with_node "$newest_node")" \
  "${one_file[@]}" test/package/install.test.ts
