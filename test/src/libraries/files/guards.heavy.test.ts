/** What users and their machines do to files, in virtual time. */

import { getEventListeners } from 'node:events'
import t, { type Test } from 'tap'
import { TimeoutError } from '../../../../src/errors.ts'
import type { Offer } from '../../../../src/libraries/files/offer.ts'
import { watchOffers } from '../../../../src/libraries/files/offer-watcher.ts'
import { Share } from '../../../../src/libraries/files/share.ts'
import { LibraryListeners } from '../../../../src/node/events/library-listeners.ts'
import type { Lyre } from '../../../../src/node/lyre.ts'
import { failure } from '../../../support/files.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'
import { World } from '../../../support/world.ts'
import { MemoryDisk } from './memory-disk.ts'

const MIB = 1_048_576

/** A node that shares some files, and another one with the offer. */
async function start(
  t: Test,
  files: Readonly<Record<string, Uint8Array>>,
  links: Readonly<Record<string, string>> = {},
) {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const theirs = new MemoryDisk(files)
  for (const [path, target] of Object.entries(links)) theirs.calls.symlink(target, path)
  const paths = [...Object.keys(files), ...Object.keys(links)]
  const share = new Share(theirs, ada, { group: 'G', paths })
  await simulation.runUntil(share.open())
  const mine = new MemoryDisk()
  let offer: Offer | undefined
  watchOffers(mine, bob, 'G', (found) => {
    offer = found
  })
  await simulation.runUntil(() => offer !== undefined)
  return { simulation, ada, bob, theirs, mine, offer: offer as unknown as Offer }
}

t.test('a file and a link to it both arrive', async (t) => {
  const content = Uint8Array.of(1)
  const { simulation, mine, offer } = await start(t, { '/a': content }, { '/b': '/a' })
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  t.same(mine.paths, ['/in/a', '/in/b'])
})

t.test('a fetch that lost its draft fails instead of leaving holes', async (t) => {
  const { simulation, mine, offer } = await start(t, { '/a': new Uint8Array(20 * MIB).fill(7) })
  const refused = t.rejects(
    offer.fetch({
      to: '/in',
      onProgress: ({ bytes }) => {
        if (bytes !== 5 * MIB) return
        for (const path of mine.files.keys()) if (path.endsWith('.part')) mine.calls.unlink(path)
      },
    }),
    /part was removed during the fetch/,
  )
  await simulation.run(60_000)
  await refused
  t.notOk(mine.files.has('/in/a'))
})

t.test('files can be listed while they are fetched', async (t) => {
  const { simulation, offer } = await start(t, { '/a': new Uint8Array(3 * MIB) })
  const both = Promise.all([offer.list(), offer.fetch({ to: '/in' }), offer.list()])
  const [listed] = await simulation.runUntil(both, { timeoutMs: 5_000 })
  t.has(listed, wholeList([{ name: 'a', bytes: 3 * MIB }]))
})

t.test('a fetch or list with a signal leaves nothing in the signal or the node', async (t) => {
  const { simulation, bob, offer } = await start(t, { '/a': Uint8Array.of(1) })
  const { signal } = new AbortController()
  const traces = () => [
    LibraryListeners.of(bob)?.count,
    getEventListeners(signal, 'abort').length,
    // AbortSignal.any() keeps its results in a set of each source.
    Reflect.ownKeys(signal).filter((key) => signal[key]?.size > 0 && /Dependant/.test(String(key))),
  ]
  const before = traces()
  await simulation.runUntil(offer.list({ signal }))
  await simulation.runUntil(offer.fetch({ to: '/in', signal }))
  await t.rejects(offer.fetch({ to: '/in', signal, bytesMax: 0 }))
  t.same(traces(), before)
})

t.test('nodes that stop during a fetch leave no timer', async (t) => {
  const world = new World()
  const ada = instantNode({}, world.host())
  const bob = instantNode({}, world.host())
  await Promise.all([ada.start(), bob.start()])
  const theirs = new MemoryDisk({ '/a': new Uint8Array(3 * MIB) })
  void new Share(theirs, ada, { group: 'G', paths: ['/a'] }).open()
  let stopped: Promise<unknown> | undefined
  const onProgress = ({ bytes }: { readonly bytes: number }) => {
    if (bytes > 0) stopped ??= Promise.all([ada.stop({ lingerMs: 0 }), bob.stop({ lingerMs: 0 })])
  }
  watchOffers(new MemoryDisk(), bob, 'G', (offer) => offer.fetch({ to: '/in', onProgress }))
  while (stopped === undefined && world.now < 10_000) await world.advance(10)
  await world.settle()
  t.same([ada.state, bob.state, world.nextAt], ['stopped', 'stopped', Number.POSITIVE_INFINITY])
})

t.test('a failed handler becomes a warning, also after a timeout of its own', async (t) => {
  const { simulation, bob } = await start(t, { '/a': Uint8Array.of(1) })
  const warnings: string[] = []
  bob.on('warning', ({ code, text }) => warnings.push(`${code} ${text}`))
  for (const error of [new Error('no'), new TimeoutError('late')])
    watchOffers(new MemoryDisk(), bob, 'G', () => Promise.reject(error))
  await simulation.run(1_000)
  t.same(warnings, ['offer-failed a: no', 'offer-failed a: late'])
})

t.test('a handler whose fetch a stop has ended is called again after the start', async (t) => {
  const { simulation, bob } = await start(t, { '/a': new Uint8Array(4 * MIB).fill(1) })
  const disk = new MemoryDisk()
  const steps: string[] = []
  const onProgress = () => {
    if (steps.length === 1 && bob.state === 'started') void bob.stop().then(() => bob.start())
  }
  watchOffers(disk, bob, 'G', async (offer) => {
    steps.push('begun')
    await offer.fetch({ to: '/in', onProgress })
    steps.push('done')
  })
  await simulation.run(20_000)
  t.same(steps, ['begun', 'begun', 'done'])
})

t.test('a node that cannot send pieces says so at once', async (t) => {
  const limits = { messageBytesMax: 65_536 }
  const { nodes } = await startNodes(t, { name: 'ada', limits })
  const [ada] = nodes as [Lyre]
  const paths = { group: 'G', paths: ['/a'] }
  t.throws(() => new Share(new MemoryDisk(), ada, paths), /messageBytesMax of at least 66560/)
})

t.test('a longer file that begins like the offered one is replaced', async (t) => {
  for (const bytes of [0, 2, MIB, 2 * MIB + 1]) {
    const { simulation, mine, offer } = await start(t, { '/a': new Uint8Array(bytes) })
    await mine.write('/in/a', 0, new Uint8Array(bytes + 1))
    await simulation.runUntil(offer.fetch({ to: '/in', overwrite: true }))
    t.equal(mine.files.get('/in/a')?.content.length, bytes)
  }
})

/** The texts of the warnings that a node emits from now on. */
function warningsOf(lyre: Lyre): string[] {
  const texts: string[] = []
  lyre.on('warning', ({ text }) => texts.push(text))
  return texts
}

t.test('both sides learn why a fetch failed, the publisher once', async (t) => {
  const { simulation, ada, mine, offer } = await start(t, { '/a': Uint8Array.of(1, 2) })
  const warnings = warningsOf(ada)
  const fail = (options, why) => simulation.runUntil(t.rejects(offer.fetch(options), why))
  await fail({ to: '/in', bytesMax: 1 }, /the limit is 1/)
  await fail({ to: '/in', bytesMax: 1 }, /the limit is 1/)
  await mine.write('/in/a', 0, Uint8Array.of(3))
  await fail({ to: '/in' }, /other files/)
  mine.calls.mkdir('/root', 0o555)
  await fail({ to: '/root' }, /may not write into .root: change its permissions/)
  await simulation.run(1_000)
  t.match(warnings, wholeList([/^bob has not got a: it is larger/, /in the way/, /may not write/]))
})

t.test('both sides learn of a piece that arrived damaged, and it is sent again', async (t) => {
  const { simulation, ada, bob, theirs, mine, offer } = await start(t, { '/a': Uint8Array.of(1) })
  const warnings = [ada, bob].map(warningsOf)
  const { hash } = theirs
  theirs.hash = (bytes) => {
    theirs.hash = hash
    const checked = hash(bytes)
    bytes.fill(9)
    return checked
  }
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  t.match(warnings, wholeList([[/^bob .* damaged/], [/^a piece of a from ada arrived damaged/]]))
  t.same(mine.files.get('/in/a')?.content, Uint8Array.of(1))
})

t.test('a publisher learns that its disk has damaged a file', async (t) => {
  const { simulation, ada, theirs, offer } = await start(t, { '/a': Uint8Array.of(1) })
  const { content } = theirs.files.get('/a')
  const warnings = warningsOf(ada)
  content.fill(9)
  const fetched = offer.fetch({ to: '/in' })
  await simulation.run(5_000)
  t.same(warnings, ['a: /a is damaged on the disk: replace it with a good copy'])
  content.fill(1)
  await simulation.runUntil(fetched)
})

t.test('a name that peers would ignore is refused', async (t) => {
  const { nodes } = await startNodes(t, { name: 'ada' })
  const options = { group: 'G', paths: ['/a'], name: 'x'.repeat(101) }
  t.throws(() => new Share(new MemoryDisk(), nodes[0], options), /at most 100 characters/)
})

t.test('a full disk does not cost the pieces that were copied from the former file', async (t) => {
  const { simulation, bob, mine, offer } = await start(t, { '/a': new Uint8Array(3 * MIB) })
  const series = bob.values()[0]?.key.split('/')[2]?.slice(0, 8)
  await mine.write('/in/a', 0, new Uint8Array(4 * MIB))
  await mine.write(`/in/a.${series}.part`, 0, new Uint8Array(4 * MIB))
  const { change } = mine
  mine.change = () => {
    mine.change = change
    return Promise.reject(failure('ENOSPC'))
  }
  await simulation.runUntil(offer.fetch({ to: '/in', overwrite: true }))
  t.equal(mine.files.get('/in/a')?.content.length, 3 * MIB)
})

t.test('files that cannot be read cause one warning', async (t) => {
  const files = { '/a': Uint8Array.of(1), '/b': Uint8Array.of(2) }
  const { simulation, ada, theirs, offer } = await start(t, files)
  const warnings = warningsOf(ada)
  const { read } = theirs
  theirs.read = (path) => Promise.reject(new Error(`cannot read ${path}`))
  const fetched = offer.fetch({ to: '/in' })
  await simulation.run(5_000)
  t.equal(warnings.length, 1)
  theirs.read = read
  await simulation.runUntil(fetched)
})
