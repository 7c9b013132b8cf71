# shellcheck shell=bash disable=SC2154
# The commands of the README: `npm test` and `npm start`.

# The promtool of Prometheus reads our metrics and alert rules.
debian prometheus

as_user_on_oldest
tests may-skip 900 "${as_user[@]}" npm test -- --reporter=tap
only_results
plain 120 npm start
