# shellcheck shell=bash
# The guide for Raspberry Pis, with a key for each device, and power cuts during deploys.

source .ci/systemd.sh
on_machines test/systemd/guide.test.ts
