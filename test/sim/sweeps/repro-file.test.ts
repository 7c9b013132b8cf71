import t from 'tap'
import { readRun } from '../../../sim/sweeps/repro-file.ts'

const PLAN = {
  seed: 1,
  stormMs: 1_000,
  calmMs: 0,
  schedule: [{ kind: 'pause', at: 0, ms: 1, machines: ['ada'] }],
}
const RECORDED = { check: 'kept', version: '9.0.0', digest: 'ab' }
const REPRO = { lyre: 'repro', scenario: 'shop.mjs', ...RECORDED, ...PLAN }

const read = (repro) => readRun('repro-1.json', JSON.parse(JSON.stringify(repro)), 'moved.mjs')

t.test('the repro of a scenario is read without the fields of later versions', async (t) => {
  t.same(read({ ...REPRO, more: 1 }), { scenario: 'moved.mjs', plan: PLAN, recorded: RECORDED })
  t.same([{ plan: {} }, null].map(read), [undefined, undefined], 'other files')
})

t.test('a missing or wrong field is named, with its file', async (t) => {
  for (const key of ['scenario', ...Object.keys({ ...RECORDED, ...PLAN })]) {
    const message = RegExp(`^repro-1.json cannot be read as a repro file: ${key} has to be`)
    for (const value of [undefined, -1, '']) {
      if (value === '' && key in RECORDED) continue
      t.throws(() => read({ ...REPRO, [key]: value }), { name: 'UsageError', message })
    }
  }
  t.throws(() => read({ ...REPRO, schedule: [{}] }), /repro file: schedule\[0\]/)
})
