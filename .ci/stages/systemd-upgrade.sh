# shellcheck shell=bash
# Machines that the newest release has installed take a deploy, a rollback and an installation.

source .ci/systemd.sh
on_machines test/systemd/upgrade.test.ts
