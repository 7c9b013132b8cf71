# shellcheck shell=bash disable=SC2154
# The commands of the README: `npm test` and `npm start`.

# The command has completions for zsh and fish. The promtool of Prometheus reads our metrics and alert rules.
debian zsh fish prometheus
use_other_nodes
# The stage `protocol` runs the tests of protocol/, with coverage.
mapfile -t quick < <(npx tap list | grep '\.test\.ts$' | grep -vE '^test/(suites/)?protocol[/.]')
tests may-skip 1200 npm test -- --reporter=tap "${quick[@]}"
plain 120 npm start
