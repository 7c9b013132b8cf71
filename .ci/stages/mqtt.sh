# shellcheck shell=bash disable=SC2154
# The bridge beside a real mosquitto on loopback, with its clients as the other side. openssl makes
# the certificates.

debian mosquitto mosquitto-clients openssl
tests no-skips 600 "${tap[@]}" test/mqtt/*.test.ts tools/soak/mqtt.test.ts
