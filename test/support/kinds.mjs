/** The kind of the file of tests that this process runs. */

import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const PROJECT = fileURLToPath(new URL('../..', import.meta.url))
const FILE = relative(PROJECT, process.argv[1] ?? '.')

/**
 * Other tests may share browsers, brokers and nodes, which outlive the test that first uses them.
 */
export const IS_QUICK =
  !/^test.(browser|interop|mqtt|network|package|systemd|wifi)\b|\.slow\.test\.ts$/.test(FILE)

export const IS_LONG_SIMULATION = /^(test.(sim|src)|tools.fuzz)\b.*\.slow\.test\.ts$/.test(FILE)
