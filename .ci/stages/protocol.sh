# shellcheck shell=bash disable=SC2154
# The tests of protocol/, which have to cover all of it.

tests no-skips 600 npm run test:protocol -- --reporter=tap
