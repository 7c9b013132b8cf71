/** `lyre/files` uses the disks and the clock of a simulation. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { offers, publish } from '../../../../src/libraries/files/index.ts'

/** Sends a folder to a machine that loses power on the way. */
async function send(seed) {
  const simulation = new Simulation({ seed, links: { bandwidthBytes: 2_000_000 } })
  const large = simulation.random.bytes(2_500_000)
  simulation.disk('ada').writeFile('/app/large', large)
  simulation.disk('ada').writeFile('/app/lib/small', 'text')
  const ada = simulation.createLyre({}, { machine: 'ada' })
  await ada.start()
  await simulation.runUntil(publish(ada, 'G', ['/app']))

  const fetch = (lyre, onProgress) =>
    new Promise((resolve) => {
      offers(lyre, 'G', (offer) => resolve(offer.fetch({ to: '/in', onProgress })))
      lyre.start()
    })

  const bob = simulation.createLyre({}, { machine: 'bob' })
  let bytes = 0
  fetch(bob, (progress) => (bytes = progress.bytes))
  await simulation.runUntil(() => bytes > 1_000_000)

  simulation.crash(bob)
  await simulation.runUntil(fetch(simulation.restart(bob)))

  const disk = simulation.disk('bob')
  const isWhole = Buffer.compare(disk.readFile('/in/app/large'), large) === 0
  await simulation.stop()
  const small = disk.readFile('/in/app/lib/small', 'utf8')
  return { paths: disk.paths(), isWhole, small, digest: simulation.digest() }
}

t.test('a folder arrives after a power cut, and the same seed repeats the run', async (t) => {
  const first = await send(1)
  t.has(first, { isWhole: true, small: 'text' })
  t.same(first.paths.slice(1), ['/in/app/large', '/in/app/lib/small'])
  t.same(await send(1), first)
})

t.test('small files survive a power cut right after their fetch', async (t) => {
  for (let seed = 1; seed <= 6; seed++) {
    const simulation = new Simulation({ seed })
    const ada = simulation.createLyre()
    const bob = simulation.createLyre()
    const paths = ['/app/a', '/app/lib/b']
    for (const path of paths) simulation.disk(ada).writeFile(path, path)
    await Promise.all([ada.start(), bob.start()])
    await simulation.runUntil(publish(ada, 'G', ['/app']))
    const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
    await simulation.runUntil(offer.fetch({ to: '/new/in' }))
    simulation.crash(bob)
    const disk = simulation.disk(bob)
    t.same(
      disk
        .paths()
        .slice(1)
        .map((path) => disk.readFile(path, 'utf8')),
      paths,
    )
  }
})

t.test('a fetch that commit 08de43b began goes on', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre({ name: 'ada' })
  const bob = simulation.createLyre()
  const large = Buffer.concat([1, 2, 3].map((byte) => Buffer.alloc(2 ** 20, byte)))
  const list = '0a87f67ba4586b6541e890e5eec92699df84eab78290e536232b847ebe22775600000001'
  const disk = simulation.disk(bob)
  simulation.disk(ada).writeFile('/large', large)
  disk.writeFile('/in/.lyre-91507aac.pieces', Buffer.from(list, 'hex'))
  disk.writeFile('/in/large.91507aac.part', Buffer.alloc(2 ** 21, 2).fill(0, 0, 2 ** 20))
  await Promise.all([ada.start(), bob.start()])
  await simulation.runUntil(publish(ada, 'G', ['/large']))
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
  const progress = []
  await simulation.runUntil(offer.fetch({ to: '/in', onProgress: (one) => progress.push(one) }))
  t.has(progress[0], { bytes: 2 ** 20, isChecking: true })
  t.same(disk.paths(), ['/in/.lyre-91507aac.files', '/in/large'])
  t.ok(large.equals(disk.readFile('/in/large')))
})
