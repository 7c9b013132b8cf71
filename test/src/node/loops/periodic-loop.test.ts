/** every() on a simulated machine. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { LibraryListeners } from '../../../../src/node/events/library-listeners.ts'
import { wholeList } from '../../../support/list-patterns.ts'

async function startNode() {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre({ lonelyAfterMs: 0, state: 'state' })
  const warnings = []
  lyre.on('warning', (warning) => warnings.push(warning))
  await lyre.start()
  return { simulation, lyre, warnings }
}

t.test('rounds begin at once, keep their pace, and neither overlap nor catch up', async (t) => {
  const { simulation, lyre } = await startNode()
  const beginnings = []
  const durations = [300, 2_500]
  lyre.every(1_000, () => {
    beginnings.push(Math.round(simulation.now))
    return simulation.sleep(durations.shift() ?? 0)
  })
  await simulation.run(5_000)
  t.strictSame(beginnings, [0, 1_000, 3_500, 4_500])
})

t.test('a loop outlives its errors, and warns of them once a minute', async (t) => {
  const { simulation, lyre, warnings } = await startNode()
  const error = new Error('no probe')
  let count = 0
  lyre.every(1_000, () => {
    if (count++ % 2 === 0) throw error
    return Promise.reject(null)
  })
  await simulation.run(90_500)
  t.equal(count, 91)
  t.match(warnings[0], { code: 'round-failed', text: /^no probe .*every\(1000\)/, error })
  t.equal(warnings.length, 2)
})

t.test('stop() aborts the signal of a round, waits for it, and ends the loop', async (t) => {
  const { simulation, lyre, warnings } = await startNode()
  const story = []
  const loop = lyre.every(100, async ({ signal }) => {
    await simulation.sleep(500)
    story.push('round')
    signal.throwIfAborted()
  })
  lyre.on('stop', () => story.push('stop'))
  await simulation.runUntil(Promise.all([lyre.stop(), loop]))
  await simulation.run(1_000)
  t.strictSame([story, warnings], [['round', 'stop'], []])
})

t.test('the last round can still use the libraries of a node that stops', async (t) => {
  const { simulation, lyre } = await startNode()
  const feed = await simulation.runUntil(openFeed(lyre, 'readings'))
  let id = ''
  lyre.every(1_000, async () => {
    await simulation.sleep(100)
    id = await feed.append(1)
  })
  await simulation.runUntil(lyre.stop())
  t.match(id, /-1$/)
})

t.test('a round that hangs is named, and leaves libraries time to stop', async (t) => {
  const { simulation, lyre, warnings } = await startNode()
  const story = []
  lyre.every(1_000, () => new Promise(() => {}))
  lyre.beforeStop(() => simulation.sleep(500).then(() => story.push('hook')))
  lyre.on('stop', () => story.push('stop'))
  await simulation.runUntil(lyre.stop())
  t.strictSame(story, ['hook', 'stop'])
  t.match(
    warnings,
    wholeList([{ code: 'stop-hook-failed', text: /before a round of every\(\) has ended/ }]),
  )
})

t.test('a signal ends a loop, also before it begins, and leaves nothing', async (t) => {
  const { simulation, lyre } = await startNode()
  const ending = new AbortController()
  const listeners = LibraryListeners.of(lyre)?.count
  let count = 0
  const loop = lyre.every(60_000, () => count++, ending)
  await simulation.run(10)
  ending.abort()
  await loop
  await lyre.every(1, () => count++, ending)
  t.strictSame([count, LibraryListeners.of(lyre)?.count], [1, listeners])
})

t.test('wrong arguments of every() are refused at once', async (t) => {
  const { lyre } = await startNode()
  for (const ms of [0, Number.NaN, Number.POSITIVE_INFINITY, '5', () => {}]) {
    t.throws(() => lyre.every(ms, () => {}), /milliseconds from 1/)
  }
  t.throws(() => lyre.every(5), /a function/)
  t.throws(() => lyre.every(5, () => {}, { signal: {} }), /AbortSignal/)
})

t.test('two loops with the same period and error have different causes', async (t) => {
  const { simulation, lyre } = await startNode()
  for (const ms of [500, 1_000, 1_000]) lyre.every(ms, () => Promise.reject(new TypeError('no')))
  await simulation.run(10_000)
  t.strictSame(
    lyre
      .problems()
      .map(({ subject, cause }) => `${subject} ${cause}`)
      .sort(),
    ['every(1000) TypeError', 'every(1000) TypeError#2', 'every(500) TypeError'],
  )
})
