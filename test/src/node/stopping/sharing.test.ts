/** What a program has produced gets through a dropout at its stop (harmony.md 6.14). */

import t from 'tap'
import { Doc } from 'yjs'
import { LOG_LEVELS } from '../../../../protocol/log/log.ts'
import { watchLogs } from '../../../../src/index.ts'
import { shareYjs } from '../../../../src/libraries/documents/yjs.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { LogChannel } from '../../../../src/node/log/log-channel.ts'
import { startNodes } from '../../../support/simulation.ts'

/** `open` returns the function that produces the work. */
const WORK = {
  'a kept value': {
    take: (peer, got) => peer.on('value', ({ value }) => value && got()),
    open: (lyre) => () => lyre.set('level', 1, { keepMs: 60_000 }),
  },
  'an entry of a map': {
    take: async (peer, got) => (await openMap(peer, 'settings')).watch('level', got),
    open: async (lyre) => {
      const map = await openMap(lyre, 'settings')
      return () => map.set('level', 1)
    },
    options: { state: 'state' },
  },
  'an edit of a document': {
    take: (peer, got) => shareYjs(peer, 'notes', new Doc()).doc.on('update', got),
    open: (lyre) => {
      const { doc } = shareYjs(lyre, 'notes', new Doc())
      return () => doc.getText().insert(0, 'soup')
    },
  },
  'a record': {
    take: (peer, got) =>
      void LogChannel.of(peer).collect({
        subscription: () => ({ level: LOG_LEVELS.info, keeps: true }),
        take: (_, { entries }) =>
          entries.some(({ octets }) => octets && Buffer.from(octets).includes('soup')) && got(),
      }),
    open: (lyre) => () => lyre.log('info', 'soup'),
    options: { log: { level: 'info' } },
  },
}

const LIVE_VALUE = { ...WORK['a kept value'], open: (lyre) => () => lyre.set('level', 1) }

/** A job and two peers that need its work. */
async function begin(t, { take, open, options }) {
  const displays = ['near', 'far'].map((name) => ({ name, state: 'state' }))
  const { simulation, nodes } = await startNodes(t, { name: 'job', ...options }, ...displays)
  const [job, near, far] = nodes
  const holders = new Set()
  const codes = []
  job.on('warning', ({ code }) => codes.push(code))
  const opened = [open(job), ...[near, far].map((peer) => take(peer, () => holders.add(peer.name)))]
  const [produce] = await simulation.runUntil(Promise.all(opened))
  await simulation.run(5_000)

  const finish = async () => {
    const beganAt = simulation.now
    const times = {}
    job.on('stop', () => Object.assign(times, { eventMs: simulation.now - beganAt }))
    await simulation.runUntil(Promise.resolve(produce()).then(() => job.stop()))
    return { ...times, stopMs: simulation.now - beganAt }
  }
  return { simulation, job, near, far, holders, codes, finish }
}

for (const [name, work] of Object.entries(WORK)) {
  t.test(`${name} gets through a dropout, and the event stop does not wait`, async (t) => {
    const { simulation, job, near, far, holders, codes, finish } = await begin(t, work)
    simulation.partition([[job], [near, far]])
    simulation.schedule(8_000, () => simulation.heal())
    const { eventMs } = await finish()
    await simulation.run(3_000)
    t.ok(holders.size > 0)
    t.ok(eventMs <= 1_100)
    t.strictSame(codes, [])
  })

  t.test(`${name} is named if all peers have exited, unless a disk has it`, async (t) => {
    const { simulation, near, far, codes, finish } = await begin(t, work)
    for (const peer of [near, far]) simulation.crash(peer)
    t.ok((await finish()).stopMs < 35_000)
    t.equal(/unsent/.test(codes.join()), work.options?.state === undefined)
  })
}

for (const name of ['an entry of a map', 'an edit of a document', 'a record']) {
  t.test(`${name} waits for no second peer`, async (t) => {
    const { simulation, job, near, far, holders, finish } = await begin(t, WORK[name])
    simulation.partition([[job, near], [far]])
    t.ok((await finish()).stopMs < 3_000)
    t.strictSame([...holders], ['near'])
  })
}

t.test('a record does not wait for viewers', async (t) => {
  const viewed = { ...WORK['a record'], take: (peer) => void watchLogs(peer) }
  const { simulation, job, near, far, codes, finish } = await begin(t, viewed)
  simulation.partition([[job], [near, far]])
  t.ok((await finish()).stopMs < 2_000)
  t.strictSame(codes, ['log-unsent'], 'as without any collector')
})

/**
 * A sensor stops while the display is away for 8 s. A bell with default options is always there.
 * @returns whether the stop has waited for the display.
 */
async function awaitsDisplay(t, { want, read, hasBell = true }) {
  const bell = hasBell ? [{ name: 'bell' }] : []
  const { simulation, nodes } = await startNodes(t, { want: [] }, { want }, ...bell)
  const [sensor, display, ...others] = nodes
  read?.(display)
  // As in any stop, the sensor names a peer that has not confirmed.
  sensor.on('warning', () => {})
  await simulation.run(5_000)

  const beganAt = simulation.now
  simulation.partition([[sensor, ...others], [display]])
  simulation.schedule(8_000, () => simulation.heal())
  sensor.set('level', 1, { keepMs: 60_000 })
  await simulation.runUntil(sensor.stop())
  const hasWaited = simulation.now - beganAt > 8_000
  t.equal(display.values().length, Number(hasWaited))
  return hasWaited
}

for (const [who, display] of Object.entries({
  'names its key': { want: 'level' },
  'names all keys': { want: '*' },
  'listens to values': { read: (lyre) => lyre.on('value', () => {}) },
  'has listed values': { read: (lyre) => lyre.values('level') },
  'loops over events': { read: (lyre) => lyre.events() },
  'is its only subscriber': { hasBell: false },
})) {
  t.test(`values.md 4.8: a kept value waits for a peer that ${who}`, async (t) => {
    t.ok(await awaitsDisplay(t, display))
  })
}

for (const [who, display] of Object.entries({
  'reads no values': {},
  'reads only those of libraries': { read: (lyre) => lyre.want('lyre/files/*') },
  'names other keys': { want: 'other', read: (lyre) => lyre.on('value', () => {}) },
})) {
  t.test(`values.md 4.8: a kept value does not wait for a peer that ${who}`, async (t) => {
    t.notOk(await awaitsDisplay(t, display))
  })
}

t.test('a kept value waits for each reader, and names one that has vanished', async (t) => {
  const { simulation, far, holders, codes, finish } = await begin(t, WORK['a kept value'])
  simulation.crash(far)
  t.ok((await finish()).stopMs > 20_000)
  t.strictSame([[...holders], codes], [['near'], ['work-unsent']])
})

t.test('a peer that closes a document during the stop is not awaited', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  const [mine, theirs] = nodes.map((lyre) => shareYjs(lyre, 'notes', new Doc()))
  nodes[0].on('warning', () => {})
  await simulation.run(5_000)
  simulation.setLinks({ bandwidthBytes: 1_000_000 })
  mine.doc.getText().insert(0, 'x'.repeat(20_000_000))
  simulation.schedule(2_000, () => theirs.destroy())
  await t.resolves(simulation.runUntil(nodes[0].stop(), { timeoutMs: 10_000 }))
})

t.test('a plain live value keeps its second', async (t) => {
  const { simulation, job, near, far, finish } = await begin(t, LIVE_VALUE)
  simulation.partition([[job], [near, far]])
  t.ok((await finish()).stopMs < 2_000)
})
