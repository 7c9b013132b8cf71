/** How the work of a feed grows with its keepers and its waits. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Waiters } from '../../../../src/base/waiters.ts'
import { Expiries } from '../../../../src/libraries/feeds/expiry-cache.ts'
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
