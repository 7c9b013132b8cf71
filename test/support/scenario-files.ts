// Scenario files in a folder of the test, which import the built package. Their runs are short.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { newFolder } from './folders.ts'

const SIM = new URL('../../dist/sim/index.mjs', import.meta.url).href

/** A check that two crashes of one machine break. */
export const RESTARTS = "always('one restart', () => nodes.running.every((node) => node < 2))"

/**
 * Writes a scenario of two nodes, with code in its module, in its program and as its checks.
 * @returns its path.
 */
export function scenarioFile(t, { top = '', main = '', checks = "always('true', () => true)" }) {
  const file = join(newFolder(t), 'scenario.mjs')
  const text = `import { check, scenario } from '${SIM}'
${top}
export default scenario(({ program, always, sometimes }) => {
  const nodes = program('node', ({ lyre, restarts }) => { ${main}; return restarts }, { count: 2 })
  ${checks}
}, { faults: 'crash,brownout=1s', stormMs: 30_000, calmMs: 1_000 })`
  writeFileSync(file, text)
  return file
}
