# shellcheck shell=bash disable=SC2154
# The workbooks of the tests, opened in LibreOffice Calc.

debian libreoffice-calc-nogui
tests no-skips 600 "${tap[@]}" test/workbooks/*.test.ts
