# shellcheck shell=bash disable=SC2154
# The page and /lyre.js in Chromium. zbarimg reads the QR code.

debian chromium fonts-dejavu-core zbar-tools
tests no-skips 600 "${tap[@]}" --jobs=1 test/browser/*.test.ts
