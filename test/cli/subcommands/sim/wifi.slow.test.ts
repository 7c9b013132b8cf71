/** `lyre sim --wifi` and `--capacity`. */

import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import t from 'tap'
import { check } from '../../../../dist/sim/index.mjs'
import { lyre } from '../../../support/command.ts'
import { RESTARTS, scenarioFile } from '../../../support/scenario-files.ts'

const sim = (...args) => lyre(['sim', ...args])

t.test('a scenario that fails on WiFi keeps it in its repro file', async (t) => {
  const file = scenarioFile(t, { checks: RESTARTS })
  const repro = dirname(file)
  const { text } = await sim(file, '--seed', '1', '--wifi', 'g,dtimMs=100', '--repro', repro)
  t.match(text, /wifi {4}g,dtimMs=100: \d+ % of the airtime/)
  const saved = readFileSync(`${repro}/repro-1.json`, 'utf8')
  t.match(JSON.parse(saved).wifi, { standard: 'g', dtimMs: 100 })
  t.match(await sim('replay', `${repro}/repro-1.json`), { code: 1, text: /the same as it says/ })
  const wifi = { standard: 'g', dtimMs: 100 } as const
  await t.rejects(check(file, { seeds: 1, wifi, repro }), /replay .*repro-1\.json/, 'the same file')
})

t.test('--capacity finds the range of a program, and says what it assumes', async (t) => {
  const main =
    "lyre.join('ALL'); setInterval(() => lyre.shout('ALL', new Uint8Array(18_500)), 1_000)"
  const file = scenarioFile(t, { main, checks: "always('ignored', () => false)" })
  const { code, text } = await sim(file, '--wifi', 'g', '--capacity', 'node', '--minutes', '0.1')
  // Six nodes send 4.4 Mb/s, seven 6.2, eight 8.3 and nine 10.7. The air carries about 11.
  t.match(text, 'CAPACITY  7 to 9 copies of node take 50 % to 80 % of the airtime')
  t.match(text, /\d+ copies of node: .* the air has not cleared for 20 s; this counts as full air/)
  t.match(text, /802\.11g.*54 Mb\/s.*broadcasts go at 1 Mb\/s.*this is a model/s)
  t.equal(code, 0)
})

t.test('--capacity says what it lacks, and stops at a program that throws', async (t) => {
  const file = scenarioFile(t, { main: "throw new Error('no paper')" })
  const search = (...args) => sim(file, '--capacity', ...args)
  t.match(await search('node'), { code: 2, errors: /needs a WiFi: add --wifi n/ })
  t.match(await search('till', '--wifi', 'n'), { code: 2, errors: /no program till .* has node/ })
  t.match(await search('node', '--seeds', '1..2'), { code: 2, errors: /used with --seeds/ })
  t.match(await search('node', '--wifi', 'n'), { code: 1, text: /^FAILED.*1 copy.*no paper/ })
})
