import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Warnings } from '../../../../src/node/warnings/warnings.ts'

function createWarnings() {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const texts = []
  lyre.on('warning', ({ text }) => texts.push(text))
  return { simulation, warnings: new Warnings(lyre), texts }
}

t.test('a warning comes in a later turn, and its topic then stays quiet for a time', async (t) => {
  const { simulation, warnings, texts } = createWarnings()
  const warn = (text, topic) => warnings.warn('feed-waiting', text, { topic, quietMs: 5_000 })
  warn('first', 'ada')
  warn('other topic', 'bob')
  t.strictSame(texts, [])
  await simulation.run(4_999)
  warn('too soon', 'ada')
  await simulation.run(1)
  warn('again', 'ada')
  await simulation.run(1)
  t.strictSame(texts, ['first', 'other topic', 'again'])
})

t.test('a cause that was gone and returns is reported at once', async (t) => {
  const { simulation, warnings, texts } = createWarnings()
  for (const topic of ['full', undefined]) {
    warnings.warn('feed-unwritten', 'full')
    warnings.clear('feed-unwritten', topic)
  }
  warnings.warn('feed-unwritten', 'full')
  await simulation.run(1)
  t.equal(texts.length, 3)
})

t.test('a flood of one code has a limit for each minute, and hides no other code', async (t) => {
  const { simulation, warnings, texts } = createWarnings()
  const warn = (text) => warnings.warn('mqtt-dropped', text, { perMinuteMax: 2 })
  for (const text of ['a', 'b', 'c']) warn(text)
  warnings.warn('mqtt-limit', 'other')
  await simulation.run(60_000)
  warn('d')
  await simulation.run(1)
  t.strictSame(texts, ['a', 'b', 'other', 'd'])
})
