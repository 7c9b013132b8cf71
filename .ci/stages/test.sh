# shellcheck shell=bash disable=SC2154
# The commands of the README: `npm test` on the newest and the oldest Node.js, and `npm start`.

# The command has completions for zsh and fish. The promtool of Prometheus reads our metrics and alert rules.
debian zsh fish prometheus
use_other_nodes

# The second run tests the databases of the other versions.
LYRE_OTHER_NODEJS='' on_newest tests may-skip 900 npm test -- --reporter=tap

# Root may write every file and bind every port, so the other run is that of a user without privileges. That user may be unable to
# read or write this folder, and gets a copy.
as_user=()
if [ "$(id -u)" -eq 0 ]; then
  home=$temporary/home
  mkdir -p "$home/lyre"
  tar --create --exclude=./.git --exclude=./.tap . | tar --extract --directory "$home/lyre"
  chown -R nobody: "$home"
  as_user=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups env --chdir="$home/lyre" HOME="$home")
fi
# The stage `protocol` runs its suite on this version, and that suite needs no privileges because it has no I/O.
mapfile -t quick < <(npx tap list | grep -vxF test/suites/protocol.test.ts)
PATH=$(path_with_node "$oldest_node") tests may-skip 900 "${as_user[@]}" npm test -- --reporter=tap "${quick[@]}"

plain 120 npm start
