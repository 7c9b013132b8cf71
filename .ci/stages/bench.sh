# shellcheck shell=bash disable=SC2154
# Lyre's speed beside bare sockets, and one short round of each rival, so that the figures of the README can be repeated.

debian gcc libzmq3-dev nats-server mosquitto python3-zmq
npm_packages tools/bench/rivals
# The gate needs quiet cores.
catch_up
plain 400 npm run bench -- --gate
# That has compiled the benchmarks.
bench=(node dist-bench/bench/bench.js)
plain 200 "${bench[@]}" --case whisper --size 100 --rounds 1 --rival net,zeromq,libzmq,zyre,mqtt
plain 200 "${bench[@]}" feeds --rounds 1 --ms 50 --waiting 1000
plain 200 "${bench[@]}" mqtt --case shouts --rounds 1 --shouts 1
plain 200 "${bench[@]}" sockets --rounds 1 --percent 1 --case request curve-100 import --rival zeromq pyzmq libzmq
