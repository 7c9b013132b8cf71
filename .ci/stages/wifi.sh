# shellcheck shell=bash disable=SC2154
# The packed package on Linux's WiFi stack, with virtual radios in one emulated machine.

source .ci/systemd.sh
use_emulator || return 0

plain 900 test/wifi/build-image "$images/wifi"
install_packed "$temporary/wifi"
tests no-skips 3600 env LYRE_IMAGES="$images/wifi" LYRE_INSTALLED="$temporary/wifi" \
  test/network/run "${tap[@]}" --timeout=3500 test/wifi/wifi.test.ts
