/** When the writer of a feed may leave. */

import t from 'tap'
import { FetchProgress } from '../../../protocol/feeds/pending-fetches.ts'

const ALL = [{ first: 1, last: 3 }]
const LOG = { id: 'log', epochRanges: [{ epoch: 'e', first: 1, last: 3 }], ranges: ALL }

/** How far the log is fetched when these pullers have all of it. */
function reached(pullers, takers) {
  const progress = new FetchProgress()
  for (const { name, isKeeper = false, isTransient = false } of pullers) {
    const want = { log: 'log', from: 4, credit: 1, isKeeper, held: ALL }
    progress.handleWant({ uuid: name, name, reader: name, isTransient }, want)
  }
  return progress.reachIn(LOG, ALL, { acks: [], readers: [], hasKeeper: false, ...takers }).number
}

t.test('an entry needs each expected reader, or a keeper (feeds.md 7.13)', async (t) => {
  const readers = ['a', 'b']
  t.equal(reached([{ name: 'a' }], { readers }), 0)
  t.equal(reached([{ name: 'a' }, { name: 'b' }], { readers }), 3)
  t.equal(reached([{ name: 'barn', isKeeper: true }], { readers }), 3)
})

t.test('a transient puller counts only if no other is known (feeds.md 7.14)', async (t) => {
  const screen = [{ name: 'screen', isTransient: true }]
  t.equal(reached(screen, {}), 3)
  t.equal(reached(screen, { hasKeeper: true }), 0)
  t.equal(reached(screen, { hasKeeper: true, to: 'screen' }), 3)
})
