# shellcheck shell=bash disable=SC2154
# The files and the size of the packed package, and the reports of package linters.

npm_packages test/package
use_tarball
meanwhile tests no-skips 1200 "${one_file[@]}" test/package/contents.test.ts
