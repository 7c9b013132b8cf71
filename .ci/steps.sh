# shellcheck shell=bash disable=SC2154
# Runs the steps of a stage, and counts what passes and what fails. .ci/run sets $temporary.

log=$temporary/log
times=$temporary/times
files=$temporary/files
failures=$temporary/failures
touch "$times" "$files" "$failures"
passed=0
failed=0
running=

# step SECONDS COMMAND...: runs a command without counting it. The time limit ends a step that hangs, and all that it started.
# Its output goes through a file, because a pipe would also wait for whatever a broken step left running.
step() {
  local seconds=$1 status=0 begun=$SECONDS
  shift
  echo "== ${*:1:12}${13:+ ...}"
  timeout --kill-after=10 "$seconds" "$@" </dev/null >"$log" 2>&1 &
  running=$!
  wait "$running" || status=$?
  running=
  cat "$log"
  printf '%5d s  %s: %.120s\n' $((SECONDS - begun)) "$stage" "$*" >>"$times"
  return "$status"
}

# Ends the step that runs. Ctrl-C does not reach it, because timeout gives it a process group of its own.
end_step() {
  if [ -n "$running" ]; then kill "$running" && wait "$running"; fi
}

# fail COUNT COMMAND...: counts failures of the last step, and keeps tap's failed assertions, or else the end of the output.
fail() {
  failed=$((failed + $1))
  shift
  {
    echo "== FAILED in $stage: $*"
    grep -E '^ *ok .*# (SKIP|TODO)' "$log"
    if grep -qE '^ *not ok ' "$log"; then grep -E -A 25 '^ *not ok ' "$log" | head -n 150; else tail -n 40 "$log"; fi
  } | cut -c 1-300 | tee -a "$failures"
}

# plain SECONDS COMMAND...: a step that passes or fails as a whole.
plain() {
  if step "$@"; then passed=$((passed + 1)); else fail 1 "${@:2}"; fi
}

# count NAME: the number after NAME in tap's closing line, '# { total: 9, pass: 7, fail: 1, skip: 1 }'.
count() {
  local number
  number=$(grep -E '^# \{ total: ' "$log" | tail -n 1 | grep -oE "\b$1: [0-9]+" | grep -oE '[0-9]+')
  echo "${number:-0}"
}

# tests may-skip|no-skips SECONDS COMMAND...: a step that prints TAP. If it fails without a failed assertion (coverage, a crash),
# or has no assertion, that counts as one failure. With no-skips, a skipped test is a failed one.
tests() {
  local skips=$1 wrong status=0
  shift
  step "$@" || status=$?
  wrong=$(count fail)
  if [ "$skips" != may-skip ]; then wrong=$((wrong + $(count skip) + $(count todo))); fi
  if [ "$wrong" -eq 0 ] && { [ "$status" -ne 0 ] || [ "$(count pass)" -eq 0 ]; }; then wrong=1; fi
  sed -nE -e 's/^(not )?ok [0-9]+ - ([^ ]+\.test\.ts) # time=([0-9]+).*/\3 ms  \2/p' \
    -e 's/^ *# ([^ ]+\.test\.ts) took ([0-9]+) ms.*/\2 ms  \1/p' "$log" | grep -v ' test/suites/' >>"$files"
  passed=$((passed + $(count pass)))
  if [ "$wrong" -ne 0 ]; then fail "$wrong" "${@:2}"; fi
}

# The command for test files that have no script in package.json.
# shellcheck disable=SC2034
tap=(npx tap --disable-coverage --reporter=tap)

# skipped TEXT: says what was not checked, now and in the summary.
skipped() {
  echo "== skipped in $stage: $1" | tee -a "$failures" >&2
}

# Prints the end of the run, and fails if a step did.
summary() {
  if [ -s "$files" ]; then
    echo "== The slowest test files"
    sort -rn "$files" | head -n 15
  fi
  cat "$times" "$failures"
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
