# shellcheck shell=bash disable=SC2154
# Random input at decoders, commands, machines and nodes.

plain 600 npm run fuzz -- --seconds 20 --seed $((${fresh_seeds%..*} % 2 ** 32))
