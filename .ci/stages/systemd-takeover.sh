# shellcheck shell=bash
# A project file takes over a machine that 0.5.0 has installed, and a broken version rolls back.

source .ci/systemd.sh
on_machines test/systemd/takeover.test.ts
