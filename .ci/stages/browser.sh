# shellcheck shell=bash disable=SC2154
# The page and /lyre.js in Chromium, Firefox and WebKit. zbarimg reads the QR code. nginx is the
# proxy, and openssl makes its certificates.

debian chromium firefox-esr webkit2gtk-driver xvfb fonts-dejavu-core zbar-tools nginx-light openssl
npm_packages test/browser/vite
use_tarball
tests no-skips 900 "${tap[@]}" --jobs=1 test/browser/*.test.ts
