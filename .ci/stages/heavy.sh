# shellcheck shell=bash disable=SC2154
# The files that are written as quick tests, but take too long for `npm test`.

# The command has completions for these shells.
debian zsh fish

chosen=()
for suite in test/suites/heavy/*.test.ts; do
  # The stage `protocol` runs that suite on the newest Node.js.
  if [[ $stage != *@26 || $suite != */protocol.test.ts ]]; then chosen+=("$suite"); fi
done
as_user_on_oldest
with_compile_cache tests may-skip 1500 "${as_user[@]}" "${tap[@]}" "${chosen[@]}"
only_results
