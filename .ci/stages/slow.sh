# shellcheck shell=bash disable=SC2154
# Churn, floods, long simulations and the programs of the guide.

use_other_nodes
tests may-skip 1200 npm run test:slow -- --reporter=tap
