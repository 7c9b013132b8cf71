/** Full disks and changing files, in virtual time. */

import t, { type Test } from 'tap'
import type { Lyre } from '../../../../src/index.ts'
import { OfferEndedError } from '../../../../src/libraries/files/errors.ts'
import type { FetchProgress } from '../../../../src/libraries/files/fetch.ts'
import type { Offer } from '../../../../src/libraries/files/offer.ts'
import { watchOffers } from '../../../../src/libraries/files/offer-watcher.ts'
import { Share } from '../../../../src/libraries/files/share.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'
import { MemoryDisk } from './memory-disk.ts'

const MIB = 1_048_576

/**
 * A node that shares /a and /b, and another one that has seen the offer. Their programs want no
 * values.
 */
async function start(t: Test) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', want: [] },
    { name: 'bob', want: [] },
  )
  const [ada, bob] = nodes as [Lyre, Lyre]
  const theirs = new MemoryDisk({ '/a': new Uint8Array(4 * MIB), '/b': Uint8Array.of(7) })
  const mine = new MemoryDisk()
  const share = new Share(theirs, ada, { group: 'G', paths: ['/a', '/b'] })
  await simulation.runUntil(share.open())
  const seen: Offer[] = []
  watchOffers(mine, bob, 'G', (offer) => seen.push(offer))
  await simulation.runUntil(() => seen.length > 0)
  return { simulation, bob, theirs, mine, share, seen, offer: seen[0] as Offer }
}

t.test('a fetch waits while the disk is full, and both sides say so', async (t) => {
  const { simulation, mine, share, offer } = await start(t)
  mine.isFull = true
  const states: boolean[] = []
  const fetched = offer.fetch({
    to: '/in',
    onProgress: ({ isDiskFull }) => states.push(isDiskFull),
  })
  await simulation.runUntil(() => share.holders[0]?.isDiskFull === true)
  t.equal(states.at(-1), true)
  mine.isFull = false
  await simulation.runUntil(fetched)
  t.equal(states.at(-1), false)
  await simulation.runUntil(() => share.holders[0]?.progress === 1)
  t.notOk(share.holders[0]?.isDiskFull)
})

t.test('a fetch that waits for the disk can be aborted, and ends with its node', async (t) => {
  const { simulation, bob, mine, offer } = await start(t)
  mine.isFull = true
  const leaving = new AbortController()
  const aborted = t.rejects(offer.fetch({ to: '/in', signal: leaving.signal }), /enough/)
  await simulation.run(10_000)
  leaving.abort(new Error('enough'))
  await simulation.runUntil(aborted)
  const stopped = t.rejects(offer.fetch({ to: '/in' }), /this node stopped/)
  await simulation.run(10_000)
  await Promise.all([bob.stop(), simulation.run(3_000)])
  await stopped
  t.equal(mine.files.size, 0)
})

/**
 * Whether two disks have the same content. Comparing millions of bytes by t.same() takes seconds.
 */
function isSame(one: MemoryDisk, other: MemoryDisk, name: string): boolean {
  const here = one.files.get(`/in/${name}`)
  const there = other.files.get(`/${name}`)
  return Buffer.compare(here?.content ?? Buffer.of(1), there?.content ?? Buffer.of(2)) === 0
}

t.test('a new version is a new offer, and replaces the former one', async (t) => {
  const { simulation, theirs, mine, share, seen, offer } = await start(t)
  const { id } = share
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  await theirs.write('/a', 3 * MIB, Uint8Array.of(1))
  await simulation.runUntil(() => seen.length === 2)
  t.not(share.id, id)
  const steps: number[] = []
  const onProgress = (progress: FetchProgress) => {
    if (!progress.isChecking) steps.push(progress.bytes)
  }
  await simulation.runUntil(seen[1]?.fetch({ to: '/in', onProgress }) as Promise<unknown>)
  t.equal(steps[0], 3 * MIB + 1, 'the pieces that are the same are not sent again')
  t.ok(isSame(mine, theirs, 'a') && isSame(mine, theirs, 'b'))
  await mine.write('/in/b', 0, Uint8Array.of(9))
  await theirs.write('/b', 0, Uint8Array.of(8))
  await simulation.runUntil(() => seen.length === 3)
  const refused = t.rejects(seen[2]?.fetch({ to: '/in' }) as Promise<unknown>, /other files .* b\./)
  await simulation.run(1_000)
  await refused
  share.close()
  t.same([share.id, share.files, share.bytes, share.holders], [undefined, 0, 0, []])
})

t.test('the fetch of a former version ends, and its pieces are used', async (t) => {
  const { simulation, theirs, mine, seen, offer } = await start(t)
  mine.isFull = true
  const ended = t.rejects(offer.fetch({ to: '/in' }), OfferEndedError)
  await theirs.write('/b', 0, Uint8Array.of(8, 9))
  await simulation.runUntil(() => seen.length === 2)
  mine.isFull = false
  const fetched = seen[1]?.fetch({ to: '/in' }) as Promise<unknown>
  await ended
  await simulation.runUntil(fetched)
  t.ok(isSame(mine, theirs, 'a') && isSame(mine, theirs, 'b'))
  t.same(mine.paths, ['/in/a', '/in/b'])
})

t.test('the latest version counts, also if the clock of its publisher is behind', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const disk = new MemoryDisk({ '/a': Uint8Array.of(1) })
  await simulation.runUntil(new Share(disk, ada, { group: 'G', paths: ['/a'] }).open())

  const offersOf = (lyre: Lyre, to: string) => {
    const seen: Offer[] = []
    const store = new MemoryDisk()
    watchOffers(store, lyre, 'G', (offer) => {
      seen.push(offer)
      return offer.fetch({ to })
    })
    return { seen, store }
  }

  const { store } = offersOf(bob, '/in')
  await simulation.runUntil(() => store.files.has('/in/a'))
  await Promise.all([ada.stop(), simulation.run(3_000)])

  // The same machine after a restart.
  const again = simulation.createLyre({ name: 'ada' })
  again.clock.wall = () => 1
  await disk.write('/a', 0, Uint8Array.of(2))
  void again.start()
  const share = new Share(disk, again, { group: 'G', paths: ['/a'] })
  await simulation.runUntil(share.open())
  await simulation.runUntil(() => store.files.get('/in/a')?.content[0] === 2)
  t.equal(share.rival, undefined)
})

t.test('a publisher learns of another one with the same name', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'pi' }, { name: 'pi' })
  const shares: Share[] = []
  for (const [index, lyre] of nodes.entries()) {
    const disk = new MemoryDisk({ '/a': Uint8Array.of(index) })
    const share = new Share(disk, lyre, { group: 'G', paths: ['/a'] })
    shares.push(share)
    await simulation.runUntil(share.open())
    await simulation.run(1_000)
  }
  t.equal(shares[0]?.rival?.uuid, nodes[1]?.uuid)
  t.equal(shares[1]?.rival, undefined)
})

t.test('a file that appears during the fetch is not replaced, unless it is the same', async (t) => {
  const { simulation, mine, offer } = await start(t)
  mine.isFull = true
  const fetched = offer.fetch({ to: '/in' })
  await simulation.run(2_000)
  mine.isFull = false
  await mine.write('/in/a', 0, new Uint8Array(4 * MIB))
  await mine.write('/in/b', 0, Uint8Array.of(1))
  const refused = t.rejects(fetched, /b \(something else is in the way/)
  await simulation.run(10_000)
  await refused
  t.same(mine.files.get('/in/b')?.content, Uint8Array.of(1))
  t.match(mine.paths, wholeList([/pieces$/, '/in/a', '/in/b', /part$/]))
})

t.test('a version replaces the files of an earlier one if the one between failed', async (t) => {
  const { simulation, theirs, mine, seen, offer } = await start(t)
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  await theirs.write('/b', 0, Uint8Array.of(8))
  await simulation.runUntil(() => seen.length === 2)
  mine.isFull = true
  const ended = t.rejects((seen[1] as Offer).fetch({ to: '/in' }), OfferEndedError)
  await theirs.write('/b', 0, Uint8Array.of(9))
  await simulation.runUntil(ended)
  mine.isFull = false
  await simulation.runUntil((seen[2] as Offer).fetch({ to: '/in' }))
  t.ok(isSame(mine, theirs, 'b'))
})

t.test('a version that takes long to read does not delay the next one', async (t) => {
  const { simulation, bob, theirs, seen } = await start(t)
  const { read } = theirs
  theirs.read = async (...place) => {
    theirs.read = read
    await new Promise<void>((resolve) => void bob.clock.schedule(10_000, resolve))
    return theirs.read(...place)
  }
  await theirs.write('/b', 0, Uint8Array.of(8))
  await simulation.runUntil(() => seen.length === 2)
  await theirs.write('/b', 0, Uint8Array.of(9))
  await simulation.run(10_000)
  t.equal(seen.length, 3)
})

t.test('the signal of publish() does not affect later versions', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const disk = new MemoryDisk({ '/a': Uint8Array.of(1) })
  const timeout = new AbortController()
  const share = new Share(disk, nodes[0] as Lyre, {
    group: 'G',
    paths: ['/a'],
    signal: timeout.signal,
  })
  await simulation.runUntil(share.open())
  timeout.abort()
  await disk.write('/a', 1, Uint8Array.of(2))
  await simulation.run(10_000)
  t.equal(share.bytes, 2)
})

t.test('a share that was replaced does not return when its file changes', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const disk = new MemoryDisk({ '/old/a': Uint8Array.of(1), '/new/a': Uint8Array.of(2) })
  const shares = ['/old/a', '/new/a'].map(
    (path) => new Share(disk, nodes[0] as Lyre, { group: 'G', paths: [path] }),
  )
  for (const share of shares) await simulation.runUntil(share.open())
  await disk.write('/old/a', 0, Uint8Array.of(3))
  await simulation.run(10_000)
  t.same(
    shares.map(({ files }) => files),
    [0, 1],
  )
})

t.test('a node fetches more offers than it can have live values', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const disk = new MemoryDisk({ '/a': Uint8Array.of(1) })
  const seen: Offer[] = []
  watchOffers(new MemoryDisk(), bob, 'G', (offer) => seen.push(offer))
  for (let index = 0; index < 260; index++) {
    const share = new Share(disk, ada, { group: 'G', paths: ['/a'], name: `${index}` })
    await simulation.runUntil(share.open())
    await simulation.runUntil(() => seen.length > index)
    await simulation.runUntil((seen[index] as Offer).fetch({ to: '/in' }))
    share.close()
  }
  const offered = bob.ownValues().filter(({ key }) => key.startsWith('lyre/files/'))
  t.equal(offered.length, 64)
  t.match(offered.at(-1), { value: { name: '259' } })
})
