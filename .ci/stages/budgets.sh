# shellcheck shell=bash disable=SC2154
# What operations cost and how nodes behave in simulated situations, beside the budgets in
# tools/budgets/figures/.

debian git iproute2
# This also compiles the tool.
on_newest plain 300 npm run budgets -- commits
# Counts hold for one version of Node.js.
PATH=$(path_with_node "$oldest_node") plain 600 node dist-tools/budgets/tools/budgets/budgets.js cost
# A simulated run is the same on each version, and the newest is the fastest.
on_newest plain 600 node dist-tools/budgets/tools/budgets/budgets.js behaviour
