# shellcheck shell=bash disable=SC2154
# Churn, floods, long simulations and the programs of the guide: the files of `npm run test:slow`.

use_other_nodes
on_newest plain 300 npm run pretest:slow
# These files mostly compute, and the newest Node.js does that in about half the time. The others test what differs between
# versions, such as sockets, processes and memory.
mapfile -t computing < <(find test/sim test/src test/cli/verbs/sim tools/fuzz -name '*.slow.test.ts' |
  grep -vE '/(memory|storage|sim/scenario)\.slow' | sort)
mapfile -t others < <(find test tools -name node_modules -prune -o -name '*.slow.test.ts' -print |
  grep -vxFf <(printf '%s\n' "${computing[@]}") | sort)
on_newest tests may-skip 1200 "${tap[@]}" "${computing[@]}"
tests may-skip 1200 "${tap[@]}" "${others[@]}"
