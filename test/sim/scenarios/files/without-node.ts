/** Plays program files that need not start a node. */

import * as files from '../../../support/program-files.ts'

export const { writeProject } = files

export function playFile(file, options = {}) {
  return files.playFile(file, { node: false, ...options })
}

export function printedBy(t, project, options = {}) {
  return files.printedBy(t, project, { node: false, ...options })
}
