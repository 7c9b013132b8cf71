# shellcheck shell=bash disable=SC2154
# Runs the steps of a stage, and counts what passes and what fails. .ci/run sets $temporary.

log=$temporary/log
times=$temporary/times
files=$temporary/files
failures=$temporary/failures
# Steps in the background count too, so these are files: one number a line.
passed=$temporary/passed
failed=$temporary/failed
touch "$times" "$files" "$failures" "$passed" "$failed"
priority=()
background=()

# step SECONDS COMMAND...: runs a command without counting it. The time limit ends a step that
# hangs, and all that it started. Its output goes through a file, because a pipe would also wait for
# whatever a broken step left running.
step() {
  local seconds=$1 status=0 begun=$SECONDS
  shift
  echo "== ${*:1:12}${13:+ ...}"
  "${priority[@]}" timeout --kill-after=10 "$seconds" "$@" </dev/null >"$log" 2>&1 &
  wait $! || status=$?
  cat "$log"
  note_time "$begun" "$*"
  return "$status"
}

# Ends the steps that run or wait. Ctrl-C does not reach them, because timeout gives each a process
# group of its own.
end_steps() {
  jobs -pr | xargs --no-run-if-empty kill 2>/dev/null
  wait
}

# in_turn QUEUE COMMAND...: runs a function of these scripts in the background, while no other one
# of that queue runs. catch_up prints its output.
in_turn() {
  local queue=$temporary/$1.lock folder
  shift
  folder=$(mktemp -d -p "$temporary")
  background+=("$folder")
  (
    trap end_steps EXIT
    log=$folder/log
    flock 9
    # Otherwise a process that a step leaves behind would keep the lock.
    "$@" 9>&-
    touch "$folder/done"
  ) 9>"$queue" >"$folder/output" 2>&1 &
}

# meanwhile plain|tests ...: runs that step beside the following ones, on the processor time that
# they leave. It may get none for minutes, so it needs a long time limit and must not depend on real
# time. It must not write what other steps use.
meanwhile() {
  # The limit of processor time ends an endless loop sooner.
  local priority=(.ci/idle prlimit --cpu=240)
  # Two queues, so that catch_up uses both cores.
  in_turn "idle-$((${#background[@]} % 2))" "$@"
}

# Waits for all steps in the background, and prints their output.
catch_up() {
  local folder begun=$SECONDS
  if [ ${#background[@]} -eq 0 ]; then return; fi
  wait
  note_time "$begun" "waiting for the steps in the background"
  for folder in "${background[@]}"; do
    tee "$log" <"$folder/output"
    [ -f "$folder/done" ] || fail 1 "a step in the background was ended before it was counted"
  done
  background=()
}

# note_time BEGUN TEXT: keeps a line for the summary.
note_time() {
  printf '%5d s  %s: %.120s\n' $((SECONDS - $1)) "$stage${priority:+, meanwhile}" "$2" >>"$times"
}

# fail COUNT COMMAND...: counts failures of the last step, and keeps tap's failed assertions, or
# else the end of the output.
fail() {
  echo "$1" >>"$failed"
  shift
  {
    echo "== FAILED in $stage: $*"
    grep -E '^ *ok .*# (SKIP|TODO)' "$log"
    if grep -qE '^ *not ok ' "$log"; then grep -E -A 25 '^ *not ok ' "$log" | head -n 150; else tail -n 40 "$log"; fi
  } | cut -c 1-300 | tee -a "$failures"
}

# plain SECONDS COMMAND...: a step that passes or fails as a whole.
plain() {
  if step "$@"; then echo 1 >>"$passed"; else fail 1 "${@:2}"; fi
}

# count NAME: the number after NAME in tap's closing line,
# `# { total: 9, pass: 7, fail: 1, skip: 1 }`.
count() {
  local number
  number=$(grep -E '^# \{ total: ' "$log" | tail -n 1 | grep -oE "\b$1: [0-9]+" | grep -oE '[0-9]+')
  echo "${number:-0}"
}

# tests may-skip|no-skips SECONDS COMMAND...: a step that prints TAP. If it fails without a failed
# assertion (coverage, a crash), or has no assertion, that counts as one failure. With no-skips, a
# skipped test is a failed one.
tests() {
  local skips=$1 wrong status=0
  shift
  step "$@" || status=$?
  wrong=$(count fail)
  if [ "$skips" != may-skip ]; then wrong=$((wrong + $(count skip) + $(count todo))); fi
  if [ "$wrong" -eq 0 ] && { [ "$status" -ne 0 ] || [ "$(count pass)" -eq 0 ]; }; then wrong=1; fi
  sed -nE -e 's/^(not )?ok [0-9]+ - ([^ ]+\.test\.ts) # time=([0-9]+).*/\3 ms  \2/p' \
    -e 's/^ *# ([^ ]+\.test\.ts) took ([0-9]+) ms.*/\2 ms  \1/p' "$log" | grep -v ' test/suites/' >>"$files"
  count pass >>"$passed"
  if [ "$wrong" -ne 0 ]; then fail "$wrong" "${@:2}"; fi
}

# only_results: fails if the last step printed a line that is neither TAP nor from npm, such as a
# warning.
only_results() {
  local stray
  stray=$(grep -vE '^( |$|> |#|(not )?ok |1\.\.|TAP version|FAILED )' "$log" | head -n 20)
  if [ -z "$stray" ]; then return; fi
  echo "$stray" >"$log"
  fail 1 "the tests printed more than their results"
}

# succeeds COMMAND...: asks the machine whether it can do something. A dry run assumes that it can.
succeeds() {
  "$@"
}

# The command for test files that have no script in package.json.
# shellcheck disable=SC2034
tap=(npx tap --disable-coverage --reporter=tap)

# The command for one test file with `meanwhile`. Two runs of tap would remove each other's files in
# .tap/.
# shellcheck disable=SC2034
one_file=(env TAP_TYPE_STRIP_ONLY=1 node --import=tsx)

# skipped TEXT: says what was not checked, now and in the summary. That is a failure, unless
# LYRE_MAY_SKIP names the stage.
skipped() {
  local name=${stage%@*} allowed
  read -ra allowed <<<"${LYRE_MAY_SKIP-}"
  if matches_any "$name" "${allowed[@]}" || matches_any "$stage" "${allowed[@]}"; then
    echo "== skipped in $stage: $1"
  else
    echo 1 >>"$failed"
    echo "== FAILED in $stage: it skipped $1. To accept that, set LYRE_MAY_SKIP=$name"
  fi | tee -a "$failures" >&2
}

# sum FILE: adds up its lines.
sum() {
  awk '{ sum += $1 } END { print sum + 0 }' "$1"
}

# Prints the end of the run, and fails if a step did.
summary() {
  catch_up
  if [ -s "$files" ]; then
    echo "== The slowest test files"
    sort -rn "$files" | head -n 15
  fi
  cat "$times" "$failures"
  echo "$(sum "$passed") passed, $(sum "$failed") failed"
  [ "$(sum "$failed")" -eq 0 ]
}
