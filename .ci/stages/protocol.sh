# shellcheck shell=bash disable=SC2154
# The tests of protocol/, with their coverage. The newest Node.js is the fastest, and the stages
# `test` and `heavy` run the same files on the others.

PATH=$(path_with_node "$newest_node") tests no-skips 600 npm run test:protocol -- --reporter=tap
