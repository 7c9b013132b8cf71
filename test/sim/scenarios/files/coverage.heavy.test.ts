/** What c8 makes of the V8 coverage of a scenario. */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { writeProject } from './without-node.ts'

const SIM = new URL('../../../../dist/sim/index.mjs', import.meta.url)
const LYRE = fileURLToPath(new URL('../src/cli/main.js', SIM))
const C8 = createRequire(import.meta.url).resolve('c8/bin/c8.js')

t.test('c8 reports the lines of the program that no seed ran, and no package', async (t) => {
  const scenario = writeProject(t, {
    'scenario.mjs': `import { scenario } from '${SIM}'
      export default scenario(({ program, always }) => {
        program('ada', new URL('./main.mjs', import.meta.url), { node: false })
        always('nothing', () => true)
      }, { faults: 'none', stormMs: 1_000, calmMs: 0, time: 'random' })`,
    'main.mjs':
      "import 'dry'\nimport { water } from './part.ts'\nsetInterval(() => water(1), 500)\nsetInterval(() => water(9), 3_600_000)",
    'part.ts': `export function water(litres: number) {
        if (litres > 5) {
          console.log('too much')
        }
      }
      export function drain() {
        console.log('empty')
      }`,
    'node_modules/dry/index.js': 'exports.dry = () => {}',
  })

  const cwd = dirname(scenario)
  // This seed begins with a probe, which calls the hourly job.
  const args = [C8, '--reporter=json', process.execPath, LYRE, 'sim', scenario, '--seed', '34']
  const text = execFileSync(process.execPath, args, { cwd, env: { PATH: process.env.PATH } })
  t.match(String(text), 'never called: main.mjs:4\n  never called: part.ts:6 (drain)\n')

  const report = JSON.parse(readFileSync(join(cwd, 'coverage/coverage-final.json'), 'utf8'))
  const files = Object.fromEntries(
    Object.entries(report).map(([path, { s }]) => [basename(path), s]),
  )
  t.same(Object.keys(files).sort(), ['main.mjs', 'part.ts', 'scenario.mjs'])
  const hasRun = (line) => files['part.ts'][line - 1] > 0
  t.same([2, 3, 7].map(hasRun), [true, false, false])
})
