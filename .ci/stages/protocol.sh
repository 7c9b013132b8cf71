# shellcheck shell=bash disable=SC2154
# The tests of protocol/, with their coverage.

tests no-skips 600 npm run test:protocol -- --reporter=tap
