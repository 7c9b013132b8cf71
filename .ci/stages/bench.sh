# shellcheck shell=bash disable=SC2154
# Lyre's speed beside bare sockets, and one short round of each rival, so that the figures of the
# README can be repeated.

# The published figures come from this version.
if [[ $stage != *@* ]]; then PATH=$(path_with_node "${node_of[24]}"); fi
debian gcc libzmq3-dev nats-server mosquitto python3-zmq iproute2 iptables nftables
npm_packages tools/bench/rivals
rivals=net,zeromq,libzmq,zyre,mqtt
link_rows=(keep-latest loop skip drop-oldest libzmq libzmq-sndbuf)
if command -v micromamba >/dev/null; then
  [ -d dist-tools/bench/conda ] ||
    plain 300 micromamba create --yes --quiet --prefix "$PWD/dist-tools/bench/conda" --override-channels --channel conda-forge libzenohc
  rivals+=,zenoh
  link_rows+=(zenoh)
else
  skipped "zenoh, because micromamba is missing"
fi
# The gate needs quiet cores.
catch_up
plain 400 npm run bench -- --gate
# That has compiled the benchmarks.
bench=(node dist-tools/bench/tools/bench/bench.js)
plain 200 "${bench[@]}" --case whisper --size 100 --rounds 1 --rival "$rivals"
plain 300 "${bench[@]}" --case aged,collections,launch --rounds 1 --rival net
plain 300 "${bench[@]}" --case whisper-zero-copy,allocating,roundtrip-sealed,meeting-sealed --size 102400 --rounds 1 --rival libzmq
plain 300 "${bench[@]}" feeds --rounds 1 --ms 50 --waiting 1000
plain 300 "${bench[@]}" jobs --rounds 1 --ms 50 --finished 1000
plain 200 "${bench[@]}" mqtt --case shouts --rounds 1 --shouts 1
plain 200 "${bench[@]}" mqtt --case sites
plain 200 "${bench[@]}" sockets --rounds 1 --percent 1 --case request curve-100 import --rival zeromq pyzmq libzmq
if succeeds test/network/run true; then
  plain 300 "${bench[@]}" link --rounds 1 --seconds 2 --mbit 10 --row "${link_rows[@]}"
  plain 300 "${bench[@]}" link --rounds 1 --seconds 2 --mbit 10 --row loop --members 2 --loss 2 --bbr
else
  skipped "the narrow link, because network namespaces are not available"
fi
