/** Libraries tell "no answer yet" from "nothing there". */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { publish, updates } from '../../../src/libraries/files/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { wholeList } from '../../support/list-patterns.ts'

const SLOW = { latencyMs: 400, jitterMs: 80 }

/** The door runs `prepare`, and a witness knows it. The laptop has just started. */
async function arrive(t, prepare, links = {}) {
  const simulation = new Simulation({ seed: 1, links })
  t.teardown(() => simulation.stop())
  const until = (promise) => simulation.runUntil(promise, { timeoutMs: 120_000 })
  // Only the updates need a key.
  const networkKey = prepare === share && (await simulation.createNetworkKey())
  const [door, witness, laptop] = ['door', 'witness', 'laptop'].map((name) =>
    simulation.createLyre({ name, state: '/state', networkKey }),
  )
  await until(Promise.all([door.start(), witness.start()]))
  const prepared = await until(prepare(door, simulation))
  await simulation.run(20_000)
  const warnings = []
  laptop.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  const ask = async (question) => {
    await until(laptop.start())
    const answer = await until(question(laptop))
    await simulation.run(1)
    return answer
  }
  return { simulation, prepared, warnings, ask, freeze: () => simulation.crash(door) }
}

const append = async (door) =>
  (
    await openFeed(
      door.on('warning', () => {}),
      'farm',
    )
  ).append(21.5)
const write = async (door) => (await openMap(door, 'doors')).set('card', 'Ada')
const view = async (lyre) => (await openMap(lyre, 'doors', { memory: true })).get('card')
const settle = (lyre) => updates(lyre, 'G', { to: '/opt' }).settled()

async function read(lyre, options = {}) {
  const values = []
  const feed = await openFeed(lyre, 'farm')
  await feed.read(({ value }) => void values.push(value), { idleMs: 200, ...options })
  return values
}

function share(door, simulation) {
  simulation.disk(door).writeFile('/app/main', 'one')
  return publish(door, 'G', ['/app'])
}

t.test('an idle reader gets the entries of a writer behind a slow link', async (t) => {
  const { ask, warnings } = await arrive(t, append, SLOW)
  t.same([await ask(read), warnings], [[21.5], []])
})

t.test('an idle reader names a writer that does not answer', async (t) => {
  const { ask, warnings, freeze } = await arrive(t, append)
  freeze()
  t.same(await ask(read), [])
  t.match(warnings, wholeList([/^feed-waiting: .* because door has not answered/]))
})

t.test('a reader that cannot find its first entry names who has not answered', async (t) => {
  const { ask, prepared: from, freeze } = await arrive(t, append)
  freeze()
  await t.rejects(
    ask((lyre) => read(lyre, { from })),
    /and door has not answered/,
  )
})

t.test('a map opens with the entries of a holder behind a slow link', async (t) => {
  const { ask, warnings } = await arrive(t, write, SLOW)
  t.same([await ask(view), warnings], ['Ada', []])
})

t.test('a map names a holder that does not answer (maps.md 5.4)', async (t) => {
  const { ask, warnings, freeze } = await arrive(t, write)
  freeze()
  t.equal(await ask(view), undefined)
  t.match(warnings, wholeList([/^map-behind: .* because door has not answered/]))
})

t.test('a map without a disk says that no node keeps it', async (t) => {
  const { ask, warnings } = await arrive(t, async () => {})
  await ask(view)
  t.match(warnings, wholeList([/^map-behind: .* no present node keeps it/]))
})

t.test('a program that does not look for holders gets no warning about them', async (t) => {
  const { ask, warnings } = await arrive(t, async () => {})
  await ask((lyre) => openMap(lyre, 'doors', { memory: true, findMs: 0 }))
  t.same(warnings, [])
})

t.test('settled() waits for the version of a publisher behind a slow link', async (t) => {
  const { simulation, ask, warnings } = await arrive(t, share, SLOW)
  const readMain = (lyre) => simulation.disk(lyre).readFile('/opt/app/main', 'utf8')
  t.same([await ask((lyre) => settle(lyre).then(() => readMain(lyre))), warnings], ['one', []])
})

t.test('settled() names a publisher that does not answer', async (t) => {
  const { ask, warnings, freeze } = await arrive(t, share)
  freeze()
  await ask(settle)
  t.match(warnings, wholeList([/^list-incomplete: .* because door has not answered/]))
})
