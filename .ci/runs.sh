# shellcheck shell=bash disable=SC2034
# Which stages each run has. A stage is a file in stages/ that installs what it needs, and relies on
# no other stage.

# The supported versions of Node.js. 20.19.0 is the oldest that package.json allows, and 22.12.0
# prints warnings that others do not.
declare -A node_of=([20]=20.19.0 [22]=22.12.0 [24]=24 [26]=26)

# The checks that have found faults most often. Most run on the newest Node.js, which needs about
# half the time. The first three need nothing from Debian. `seeds` and `contents` come early, so
# that their steps in the background use each idle core of the run.
change_run=(seeds check protocol test@20 contents heavy@26 budgets simulations@26 docs@26 interop@20)

# These have no version of their own: they name the versions that they need, or their result is the
# same on all.
release_run=(check protocol budgets instructions contents seeds versions package windows systemd{,-install,-reinstall,-takeover,-upgrade} wifi)
# These use the sockets, processes, files and memory of Node.js, which differ between its versions.
release_run+=({test,slow}@{20,22,24,26})
# These mostly test logic, or use what those above have proved for each version.
release_run+=({heavy,simulator,operator,interop,docs,network}@{20,26})
# These test logic or another program. The stage `versions` proves that a seed is the same on all.
release_run+=({simulations,browser,mqtt,workbooks,fuzz}@26)
for file in .ci/stages/{scenarios,swarm}*.sh; do release_run+=("$(basename "$file" .sh)"); done
release_run+=(bench)

# matches_any WORD PATTERN...
matches_any() {
  local pattern
  for pattern in "${@:2}"; do
    # shellcheck disable=SC2053
    if [[ $1 = $pattern ]]; then return 0; fi
  done
  return 1
}

# choose_stages [release] [STAGE[@VERSION]...], or choose_stages changed COMMIT: sets `stages`, or
# says what is wrong and fails.
choose_stages() {
  local name other is_release=false
  if [ "${1-}" = changed ]; then
    choose_changed "${@:2}"
    return
  elif [ "${1-}" = release ]; then
    is_release=true
    shift
  fi
  stages=()
  for name; do
    if [ ! -f ".ci/stages/${name%@*}.sh" ]; then
      echo "There is no stage '${name%@*}'. '.ci/run --list release' prints all stages." >&2
      return 1
    elif [[ $name = *@* && ! -v node_of[${name#*@}] ]]; then
      echo "'$name' names no supported Node.js. '.ci/run --list release' prints all stages." >&2
      return 1
    elif $is_release && [[ $name != *@* ]]; then
      for other in "${release_run[@]}"; do
        if [ "${other%@*}" = "$name" ]; then stages+=("$other"); fi
      done
    else
      stages+=("$name")
    fi
  done
  if [ $# -gt 0 ]; then return; fi
  if $is_release; then stages=("${release_run[@]}"); else stages=("${change_run[@]}"); fi
}

workloads=(book flap flashcrowd rolling sleepers roam soak hostile sealed logs questions obvious)

# slow_tests STAGE: prints the *.slow.test.ts that belong to a stage.
slow_tests() {
  local file owner
  find test tools -name node_modules -prune -o -name '*.slow.test.ts' -print | sort | while read -r file; do
    case $file in
      test/repo/*) owner=docs ;;
      */operator.slow.*) owner=operator ;;
      test/src/host/* | test/src/log-store/* | */memory.slow.* | */sim/scenario.slow.* | */examples/*) owner=slow ;;
      test/src/*) owner=simulations ;;
      test/sim/* | test/cli/subcommands/sim/* | tools/fuzz/*) owner=simulator ;;
      *) owner=slow ;;
    esac
    if [ "$owner" = "$1" ]; then echo "$file"; fi
  done
}
