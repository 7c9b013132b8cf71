/** A failed assertion counts when it leaves a mock, although the program prints nothing. */

import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { writeProject } from '../../support/program-files.ts'

const MOCK = `import assert from 'node:assert'; import { EventEmitter } from 'node:events'
  export const water = () => assert.fail('too much water')
  export const later = async () => { await null; water() }
  export const promised = () => new Promise(() => water())
  export const report = (done) => { try { water() } catch (error) { done(error) } }
  export class Valve extends EventEmitter {
    set level(_) { water() }
    async open() { water() }
    close() { later().catch((error) => this.emit('error', error)) }
  }
  const ignore = () => {}
  export const careful = async () => {
    try { water() } catch (error) { ignore(error) }
    await later().catch(ignore); await later().then(ignore, ignore); await Promise.allSettled([later()])
    try { await (async () => later())() } catch {}
  }
  export const broken = () => { throw new Error('no power') }
  export const each = (visit) => visit()`

const LEAVING = {
  'a catch block': 'try { pump.water() } catch {}',
  'the catch block of a package': 'quietly(pump.water)',
  'catch()': 'pump.later().catch(() => {})',
  'then()': 'pump.promised().then(() => {}, () => {})',
  'allSettled()': 'await Promise.allSettled([pump.later()])',
  'a callback': 'pump.report(() => {})',
  'an event': "new pump.Valve().on('error', () => {}).close()",
  'a setter': 'try { new pump.Valve().level = 1 } catch {}',
  'an inherited method': 'try { await new (class extends pump.Valve {})().open() } catch {}',
}
const HARMLESS = {
  'an assertion that the mock catches': 'await pump.careful()',
  'another error of the mock': 'try { pump.broken() } catch {}',
  "the program's own assertion": "try { pump.each(() => assert.fail('own')) } catch {}",
}

async function failureOf(t, kind: string, work: string, tolerated = 'nothing') {
  const file = writeProject(t, {
    'main.mjs': `import assert from 'node:assert'; import { startLyre } from 'lyre'
      import * as pump from './pump.mjs'; import { quietly } from 'quiet'
      await startLyre(); setInterval(async () => { ${work} }, 1_000)`,
    'pump.mjs': MOCK,
    'mock.mjs': MOCK,
    'node_modules/quiet/index.js': 'exports.quietly = (work) => { try { work() } catch {} }',
    'lyre.jsonc': JSON.stringify({
      name: 'site',
      mocks: { './pump.mjs': 'mock.mjs' },
      programs: { app: { run: 'main.mjs' } },
      machines: { pi: { programs: ['app'] } },
    }),
  })
  const mock = { ...(await import(pathToFileURL(join(dirname(file), 'mock.mjs')).href)) }
  const played = scenario(
    ({ program, project, always, tolerate }) => {
      always('nothing', () => true)
      tolerate(tolerated)
      if (kind === 'mocks') project({ file: join(dirname(file), 'lyre.jsonc') })
      else program('app', file, { modules: { './pump.mjs': mock } })
    },
    { faults: 'none', failOnErrors: true, stormMs: 0, calmMs: 5_000 },
  )
  return (await runScenario(played, planScenario(played, { seed: 1 }))).failure?.text
}

for (const kind of ['mocks', 'modules']) {
  for (const [name, work] of Object.entries(LEAVING)) {
    t.test(`an assertion of ${kind} fails the run through ${name}`, async (t) => {
      t.match(await failureOf(t, kind, work), /went on .*mock\.mjs:2.*too much water/)
    })
  }
  for (const [name, work] of Object.entries(HARMLESS)) {
    t.test(`with ${kind}, ${name} fails nothing`, async (t) => {
      t.equal(await failureOf(t, kind, work), undefined)
    })
  }
}

t.test('a scenario can tolerate it', async (t) => {
  t.equal(await failureOf(t, 'mocks', LEAVING['a catch block'], 'too much'), undefined)
})
