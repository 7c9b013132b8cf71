# shellcheck shell=bash
# Power cuts during a first installation.

source .ci/systemd.sh
on_machines test/systemd/install.test.ts
