/** listOffers(), and files that are read as streams. */

import t from 'tap'
import { listOffers, offers, publish } from '../../../../src/libraries/files/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const MIB = 1_048_576
/** No two of its pieces are alike. */
const FILM = Buffer.alloc(13 * MIB + 5, 'a film in 14 pieces')

/** ada offers a folder, and bob is in its group. */
async function start(t, ...others) {
  const names = ['ada', 'bob', ...others].map((name) => ({ name, group: 'G', want: [] }))
  const { simulation, nodes } = await startNodes(t, ...names)
  const [ada, bob] = nodes
  const files = { '/app/a.txt': 'first', '/app/empty': '', '/app/film': FILM, '/app/z.txt': 'last' }
  for (const [path, data] of Object.entries(files)) simulation.disk(ada).writeFile(path, data)
  const share = await simulation.runUntil(publish(ada, 'G', ['/app']))
  await simulation.runUntil(() => listOffers(bob).length > 0)
  const collect = async (pieces) => {
    const all = []
    for await (const piece of pieces) all.push(piece)
    return Buffer.concat(all)
  }
  const read = (pieces) => simulation.runUntil(collect(pieces))
  return { simulation, nodes, ada, bob, share, read, offer: listOffers(bob)[0] }
}

t.test('a node reads files in order, and does not become a member of the fleet', async (t) => {
  const { simulation, bob, share, offer, read } = await start(t)
  t.ok(FILM.equals(await read(offer.read('app/film'))))
  t.equal(String(await read(offer.read('app/z.txt'))), 'last')
  t.equal(String(await read(offer.read('app/empty'))), '')
  await t.rejects(read(offer.read('film')), { name: 'UsageError', message: /no file film/ })
  await simulation.run(2_000)
  t.same([share.fleet, share.holders, bob.ownValues()], [[], [], []])
})

t.test('a reading can start at any byte', async (t) => {
  const { offer, read } = await start(t)
  for (const start of [9 * MIB + 7, 13 * MIB, FILM.length, 99 * MIB]) {
    t.ok(FILM.subarray(start).equals(await read(offer.read('app/film', { start }))), `${start}`)
  }
  for (const start of [-1, 0.5, '1']) {
    await t.rejects(read(offer.read('app/film', { start })), { name: 'UsageError' })
  }
})

t.test('a reading waits for its loop, and fails when the last holder has gone', async (t) => {
  const { simulation, share, offer } = await start(t)
  const pieces = offer.read('app/film')
  await simulation.runUntil(pieces.next())
  await simulation.run(5_000)
  share.close()
  await simulation.run(1_000)
  let count = 1
  const finish = async () => {
    for await (const _ of pieces) count++
  }
  await t.rejects(simulation.runUntil(finish()), { name: 'OfferEndedError' })
  t.equal(count, 8)
})

t.test('a signal ends a reading', async (t) => {
  const { simulation, offer, read } = await start(t)
  const ending = new AbortController()
  const pieces = offer.read('app/film', { signal: ending.signal })
  await simulation.runUntil(pieces.next())
  ending.abort(new Error('enough'))
  await t.rejects(read(pieces), { message: 'enough' })
})

t.test('a publisher lists and reads its own offer, but cannot fetch it', async (t) => {
  const { ada, read } = await start(t)
  const [own] = listOffers(ada)
  t.ok(FILM.equals(await read(own.read('app/film'))))
  await t.rejects(own.fetch({ to: '/in' }), { name: 'UsageError', message: /publishes app itself/ })
})

t.test('an offer knows which peers have it, and which have failed', async (t) => {
  const { simulation, nodes, offer } = await start(t, 'carol', 'dan')
  offers(nodes[2], 'G', (found) => found.fetch({ to: '/in' }))
  offers(nodes[3], 'G', (found) => found.fetch({ to: '/in', bytesMax: 1 }).catch(() => {}))
  await simulation.runUntil(() => offer.fleet[0]?.state === 'done' && offer.fleet[1]?.failure)
  t.match(
    offer.fleet,
    wholeList([
      { peer: { name: 'carol' }, progress: 1 },
      { peer: { name: 'dan' }, state: 'failed', failure: { reason: /limit/ } },
    ]),
  )
})

t.test('a reading goes on while its offer changes, also if its file grows', async (t) => {
  const { simulation, ada, bob, share, offer, read } = await start(t)
  const change = async (path, data) => {
    const { id } = share
    simulation.disk(ada).writeFile(path, data)
    await simulation.runUntil(() => listOffers(bob)[0].id !== id)
  }
  const [own] = listOffers(ada)
  await simulation.runUntil(own.list())
  const pieces = offer.read('app/film')
  const { value: head } = await simulation.runUntil(pieces.next())
  await change('/app/before the film', 'moves all pieces')
  await change('/app/film', Buffer.concat([FILM, FILM.subarray(0, MIB)]))
  await change('/app/z.txt', 'lost')
  t.ok(FILM.equals(Buffer.concat([head, await read(pieces)])))
  t.ok(FILM.equals(await read(own.read('app/film'))))
  t.equal(String(await read(offer.read('app/a.txt'))), 'first')
  const changed = { name: 'OfferEndedError', message: 'app/z.txt has changed' }
  await t.rejects(read(offer.read('app/z.txt')), changed)
  await simulation.runUntil(ada.disk.rm('/app/z.txt'))
  await change('/app/a.txt', 'later')
  await t.rejects(read(offer.read('app/z.txt')), changed)
})

t.test('a reading that a new version interrupts takes its pieces from that', async (t) => {
  const { simulation, ada, bob, offer, read } = await start(t)
  await simulation.runUntil(offer.list())
  simulation.disk(ada).writeFile('/app/z.txt', 'later')
  await simulation.run(1_000)
  simulation.stall(bob, ada, { ms: 3_000 })
  t.ok(FILM.equals(await read(offer.read('app/film'))))
  t.not(listOffers(bob)[0].id, offer.id)
})

t.test('a publisher does not wait for a piece of its own that has changed', async (t) => {
  const { simulation, ada, read } = await start(t)
  simulation.disk(ada).writeFile('/app/z.txt', 'lost')
  await t.rejects(read(listOffers(ada)[0].read('app/z.txt')), /z.txt has changed/)
})

t.test('a reading that is cancelled does not delay another one of the same file', async (t) => {
  const { simulation, offer, read } = await start(t)
  await simulation.runUntil(offer.list())
  const ending = new AbortController()
  const begunAt = simulation.now
  const cancelled = t.rejects(offer.read('app/film', { signal: ending.signal }).next())
  simulation.schedule(0, () => ending.abort())
  t.ok(FILM.equals(await read(offer.read('app/film'))))
  t.ok(simulation.now - begunAt < 5_000, `${simulation.now - begunAt} virtual ms`)
  await cancelled
})
