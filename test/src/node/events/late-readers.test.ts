/** A program learns the present peers, groups and values, whenever it first asks. */

import t from 'tap'
import { startNodes } from '../../../support/simulation.ts'

const STATE = ['enter lamp', 'join lamp LIGHTS', 'value lamp 1']

function describe({ type, peer, group, value }) {
  return [type, peer?.name, group ?? value].filter((word) => word !== undefined).join(' ')
}

/** A node that has run beside a lamp for a while, without any listener. */
async function begin(t, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'lamp', group: 'LIGHTS' }, options)
  const [lamp, lyre] = nodes
  lamp.set('level', 1)
  await simulation.run(5_000)

  const listen = (types = ['enter', 'join', 'value']) => {
    const seen = []
    for (const type of types) lyre.on(type, (event) => seen.push(describe(event)))
    return seen
  }
  return { simulation, lamp, lyre, listen }
}

for (const options of [{}, { want: 'level' }]) {
  t.test(`late listeners get the state, then each change: ${Object.keys(options)}`, async (t) => {
    const { simulation, lamp, listen } = await begin(t, options)
    const seen = listen()
    t.strictSame(seen, [], 'not before the end of the turn')
    lamp.set('level', 2)
    await simulation.run(1_000)
    t.strictSame(seen, [...STATE, 'value lamp 2'])
  })
}

t.test('all listeners of the first turn get the state, and later ones only changes', async (t) => {
  const { simulation, listen } = await begin(t)
  const first = listen()
  const second = listen()
  await simulation.run(1)
  const third = listen()
  await simulation.run(1_000)
  t.strictSame([first, second, third], [STATE, STATE, []])
})

t.test('each type has its own first turn', async (t) => {
  const { simulation, listen } = await begin(t)
  const peers = listen(['enter'])
  await simulation.run(1_000)
  const values = listen(['value'])
  await simulation.run(1_000)
  t.strictSame([peers, values], [['enter lamp'], ['value lamp 1']])
})

t.test('a late once() waits for the next change', async (t) => {
  const { simulation, lamp, lyre } = await begin(t)
  const next = new Promise((resolve) => lyre.once('value', resolve))
  await simulation.run(1_000)
  lamp.set('level', 2)
  t.equal((await simulation.runUntil(next)).value, 2)
})

t.test('a listener that is removed in its turn gets nothing', async (t) => {
  const { simulation, lyre, listen } = await begin(t)
  const seen = listen()
  lyre.removeAllListeners()
  await simulation.run(1_000)
  t.strictSame(seen, [])
})

t.test('a listener that is added by another one gets nothing twice', async (t) => {
  const { simulation, lyre, listen } = await begin(t)
  const seen = new Promise((resolve) => {
    lyre.once('enter', () => resolve(listen(['join'])))
  })
  const fan = simulation.createLyre({ name: 'fan' })
  fan.join('AIR')
  await fan.start()
  await simulation.run(5_000)
  t.strictSame(await seen, ['join lamp LIGHTS', 'join fan AIR'])
})

t.test('only the first events() begins with the state', async (t) => {
  const { simulation, lyre } = await begin(t)
  const read = async () => {
    const seen = []
    for await (const event of lyre.events()) seen.push(describe(event))
    return seen
  }
  const first = read()
  await simulation.run(1_000)
  const second = read()
  await simulation.runUntil(lyre.stop())
  const isEarly = (line) => STATE.includes(line)
  t.strictSame([(await first).filter(isEarly), (await second).filter(isEarly)], [STATE, []])
})

t.test('nodes that start together get each other once', async (t) => {
  const { simulation } = await startNodes(t)
  const run = async (name, pauseMs) => {
    const lyre = simulation.createSearchingLyre({ name })
    await lyre.start()
    lyre.join('ALL')
    await simulation.sleep(pauseMs)
    const seen = []
    for (const type of ['enter', 'join']) lyre.on(type, (event) => seen.push(describe(event)))
    await simulation.sleep(5_000)
    return seen
  }
  t.strictSame(await simulation.runUntil(Promise.all([run('a', 0.1), run('b', 3)])), [
    ['enter b', 'join b ALL'],
    ['enter a', 'join a ALL'],
  ])
})
