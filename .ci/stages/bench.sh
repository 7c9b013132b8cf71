# shellcheck shell=bash disable=SC2154
# Lyre's speed beside bare sockets, and one short round of each rival, so that the figures of the README can be repeated.

debian gcc libzmq3-dev
plain 400 npm run bench -- --gate
npm_packages tools/bench/rivals
plain 200 npm run bench -- --case whisper --size 100 --rounds 1 --rival net,zeromq,libzmq,zyre,mqtt
debian nats-server mosquitto
plain 200 npm run bench -- feeds --rounds 1 --ms 50 --waiting 1000
plain 200 node dist-bench/bench/bench.js mqtt --case shouts --rounds 1 --shouts 1
