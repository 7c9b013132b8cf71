# shellcheck shell=bash disable=SC2034
# For `.ci/run --dry-run`: replaces the functions that run or install something, so that each step
# only prints its command.

step() { echo "== ${*:2}"; }
plain() { step "$@"; }
tests() { step "${@:2}"; }
meanwhile() { "$@"; }
succeeds() { true; }
path_with_node() { echo "$PATH"; }
as_user=()

for name in debian debian_early nodes_early npm_packages npm_binary runtime use_other_nodes as_user_on_oldest only_results summary; do
  eval "$name() { true; }"
done
