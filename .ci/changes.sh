# shellcheck shell=bash disable=SC2034,SC2154
# Which stages a change can affect, for `.ci/run changed COMMIT`. runs.sh has the runs.

# Each row has paths, a colon, and stages. A `*` also matches slashes. A path selects the stages of
# each row that it matches, and all stages if it matches none. So a folder that most code imports,
# such as protocol/ or src/node/, has no row.
affected_by=(
  '*.md docs/* LICENSE : check test contents heavy docs'
  'docs/guide/first-project.md : package systemd*'
  'docs/guide/raspberry-pi.md : systemd*'
  'docs/guide/networks.md : wifi'
  'docs/*/networks.md docs/guide/getting-started.md : network'
  'docs/guide/your-app.md docs/guide/raspberry-pi.md : network'
  'docs/*/testing.md : simulator slow'
  'docs/guide/recipes.md : slow'
  'docs/guide/getting-started.md docs/guide/services.md docs/guide/values.md : slow'
  'docs/guide/maps.md docs/guide/feeds.md docs/guide/simulation.md : slow'
  'docs/guide/own-pages.md : browser'
  'docs/guide/mqtt.md : mqtt'

  'src/fleet/* cli/subcommands/install/* cli/subcommands/deploy/* : check test contents docs heavy slow operator package windows systemd*'
  'web/page/* : check test contents docs heavy slow browser package'

  'test/protocol/* : check test protocol heavy slow'
  'test/src/*.test.ts : check test heavy simulations slow scenarios-*'
  'test/src/log-store/* : versions'
  'test/sim/*.test.ts : check test heavy simulator slow scenarios-programs versions'
  'test/cli/*.test.ts : check test heavy simulator slow operator'
  'test/web/* test/examples/* test/end-to-end/* : check test heavy slow'
  'test/repo/* : check test heavy docs'
  'test/browser/* : check test browser'
  'test/clients/* : check test simulator'
  'test/interop/* : check test interop network systemd-takeover systemd-upgrade'
  'test/mqtt/* : check test mqtt'
  'test/workbooks/* test/src/formats/* test/cli/subcommands/feed-export.* : check test heavy workbooks'
  'test/package/* : check test contents package windows'
  'test/systemd/* : check test systemd* wifi'
  'test/wifi/* : check test wifi'

  'tools/bench/* : check test bench'
  'tools/budgets/* : check test heavy budgets instructions'
  'tools/fuzz/* : check test fuzz simulator'
  'tools/soak/* : check test slow mqtt'
  'tools/assertions/* tools/comments/* tools/recording/* tools/site/* .github/* : check test'
  'tools/docs/* : check test heavy'
)

# add_patterns_of PATH: adds the stages that it can affect to `patterns`.
# shellcheck disable=SC2086,SC2206
add_patterns_of() {
  local - row found=()
  # The rows are split into words, but their patterns must not be expanded to files.
  set -f
  for row in "${affected_by[@]}"; do
    if matches_any "$1" ${row% : *}; then found+=(${row#* : }); fi
  done
  patterns+=("${found[@]:-*}")
}

# stages_affected_by PATH...: prints the stages of both runs that these paths can affect. Those of
# the run for each change come first, because they find faults soonest.
stages_affected_by() {
  local path stage patterns=()
  for path; do add_patterns_of "$path"; done
  for stage in "${change_run[@]}" "${release_run[@]}"; do
    if matches_any "${stage%@*}" "${patterns[@]}"; then echo "$stage"; fi
  done | awk '!seen[$0]++'
}

# choose_changed COMMIT: sets `stages` from the files that differ from the commit, including those
# that are not committed. Otherwise says what is wrong and fails.
choose_changed() {
  local paths
  if [ $# -ne 1 ] || ! git rev-parse --quiet --verify "$1^{commit}" >/dev/null; then
    echo "'changed' needs one commit of this clone, as in '.ci/run changed origin/main'." >&2
    return 1
  fi
  mapfile -d '' -t paths < <(
    git diff -z --name-only --no-renames "$1" --
    git ls-files -z --others --exclude-standard
  )
  mapfile -t stages < <(stages_affected_by "${paths[@]}")
}
