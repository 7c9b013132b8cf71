/** How the work of a feed grows with its keepers and its waits. */

import t from 'tap'
import { FetchScheduler } from '../../../../protocol/feeds/fetch-scheduler.ts'
import { Simulation } from '../../../../sim/index.ts'
import { Waiters } from '../../../../src/base/waiters.ts'
import { Expiries } from '../../../../src/libraries/feeds/expiry-cache.ts'
import { findFeeds, openFeed } from '../../../../src/libraries/feeds/index.ts'
import { PeerStates } from '../../../../src/libraries/feeds/remembered-peers.ts'
import { Log } from '../../../../src/libraries/feeds/store/log.ts'
import { Farm, numbers } from './farm.ts'

t.test('one append costs each pair of keepers a few messages (feeds.md 6.3)', async (t) => {
  const farm = new Farm()
  farm.simulation = new Simulation({ seed: 1, fidelity: 'message' })
  const nodes = []
  for (const number of numbers(1, 8)) nodes.push(await farm.reader(`n${number}`, { keeper: true }))
  await nodes[0].append(1)
  await farm.run(20_000)
  let count = 0
  farm.simulation.observe({
    message: ({ type, message }) => {
      if (type === 'written' && message.content !== undefined) count++
    },
  })
  await nodes[0].append(2)
  await farm.run(20_000)
  t.ok(count > 0 && count <= 2.5 * 8 ** 2, `${count} messages`)
  const backlogs = nodes.flatMap(({ feed }) => feed.status().readers.map(({ backlog }) => backlog))
  t.same(backlogs, Array(8 ** 2).fill(0))
})

t.test('a wait is polled a few times, however many others end before it', async (t) => {
  const farm = new Farm()
  const { feed } = await farm.open('panel')
  const { wait } = Waiters.prototype
  t.teardown(() => Object.assign(Waiters.prototype, { wait }))
  let polls = 0
  Waiters.prototype.wait = function (limits, { poll, late }) {
    const counted = () => {
      polls++
      return poll()
    }
    return wait.call(this, limits, { poll: counted, late })
  }
  const waits = []
  for (const number of numbers(1, 100)) {
    const id = await farm.until(feed.append(number, { to: 'valve' }))
    waits.push(feed.delivered(id), feed.fetched())
  }
  await farm.reader('valve')
  await farm.until(Promise.all(waits))
  t.ok(polls < 5 * waits.length, `${polls} polls`)
})

t.test('lookups of neighbouring expiries share a read of the disk', async (t) => {
  const reads = []
  const read = async (_, first) => {
    reads.push(first)
    const entries = first < 5 ? [{ expiresMs: 100 * first }, {}] : []
    return { batches: [{ first, entries, age: { ms: 30 } }] }
  }
  const expiries = new Expiries({ store: { read }, clock: { now: () => 1_000 } })
  const found = await Promise.all(numbers(1, 5).map((number) => expiries.of('log', number)))
  t.same(found, [1_070, Infinity, 1_270, Infinity, Infinity])
  t.same(reads, [1, 3, 5])
})

t.test("a keeper's work for an entry is the same after ten times as many writers", async (t) => {
  const farm = new Farm()
  farm.simulation = new Simulation({ seed: 1, fidelity: 'message' })
  await farm.reader('keeper', { keeper: true })
  await farm.reader('logger')
  const sensor = await farm.open('sensor')
  const job = farm.simulation.createLyre({ name: 'job' })

  let looks = 0
  const count = (prototype: object, name: string): void => {
    const original = Object.getOwnPropertyDescriptor(prototype, name)
    const kind = original.get ? 'get' : 'value'
    function counted(...args) {
      looks++
      return original[kind].apply(this, args)
    }
    Object.defineProperty(prototype, name, { [kind]: counted })
    t.teardown(() => Object.defineProperty(prototype, name, original))
  }
  for (const name of ['summary', 'charge', 'unsyncedBytes']) count(Log.prototype, name)
  count(PeerStates.prototype, 'isOwn')
  count(FetchScheduler.prototype, 'roleOf')

  async function looksAfter(writerCount: number): Promise<number> {
    for (const number of numbers(1, writerCount)) {
      const feed = await farm.until(openFeed(job, 'farm', { memory: true }))
      await farm.until(feed.append(number).then(() => feed.fetched()))
      await farm.until(feed.close())
    }
    // The acknowledgements of the logger are saved as a whole, but only twice a minute.
    await farm.run(60_000)
    looks = 0
    await sensor.append(0)
    await farm.run(20_000)
    return looks
  }
  await looksAfter(0)
  const few = await looksAfter(10)
  const many = await looksAfter(90)
  t.ok(few > 0)
  t.equal(many, few)
})

t.test('a feed counts its logs for a status only when a node lists feeds', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const laptop = farm.simulation.createLyre({ name: 'laptop' })
  await farm.until(laptop.start())
  await farm.run(5_000)
  const published = t.capture(sensor.lyre, 'set', sensor.lyre.set)
  await sensor.appendEach([1, 2])
  await farm.run(5_000)
  t.equal(published.calls.length, 0)

  const newcomer = farm.simulation.createLyre({ name: 'newcomer' })
  await farm.until(newcomer.start())
  t.has((await farm.until(findFeeds(newcomer))).items, [{ entries: 2 }])
  await farm.until(newcomer.stop())
  await sensor.append(3)
  t.has((await farm.until(findFeeds(laptop))).items, [{ entries: 3 }])
})
