# shellcheck shell=bash disable=SC2154
# The tests of protocol/, with their coverage, on the oldest Node.js.

PATH=$(path_with_node "$oldest_node") tests no-skips 600 npm run test:protocol -- --reporter=tap
