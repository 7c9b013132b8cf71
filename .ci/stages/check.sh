# shellcheck shell=bash disable=SC2154
# Types, the linter, the report of the API, the site with its links, and the workflow with the
# scripts that it calls.

on_newest plain 300 npm run check
on_newest meanwhile plain 1200 npm run api -- --check
npm_packages tools/site
on_newest meanwhile plain 1200 npm run docs

if command -v micromamba >/dev/null; then
  linters=$temporary/linters
  plain 300 micromamba create --yes --quiet --prefix "$linters" --override-channels --channel conda-forge actionlint shellcheck
  plain 60 "$linters/bin/actionlint" -shellcheck "$linters/bin/shellcheck"
  plain 60 "$linters/bin/shellcheck" --severity=warning .ci/run .ci/idle .ci/*.sh .ci/stages/*.sh test/network/run \
    test/systemd/{build-images,debian-disk.sh,examine-disk} test/wifi/{build-image,radios}
else
  skipped "actionlint and shellcheck, because micromamba is missing"
fi
