# shellcheck shell=bash
# Power cuts during a later installation.

source .ci/systemd.sh
on_machines test/systemd/reinstall.test.ts
