/** Which groups the server of `lyre web` is in. */

import t from 'tap'
import { asVisitor } from '../../src/visitors/visitor-headers.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { skipDigest } from '../support/digest.ts'
import { startNodes } from '../support/simulation.ts'

/** A camera and a door share the group G. */
async function watch(t, isObserver = true) {
  skipDigest(t)
  const members = ['camera', 'door'].map((name) => ({ name, group: 'G' }))
  const { simulation, nodes } = await startNodes(t, ...members)
  const [camera, door] = nodes
  const web = simulation.createLyre(asVisitor({ name: 'web' }, isObserver))
  const view = new LiveView(web)
  t.teardown(() => view.close())
  if (!isObserver) web.join('G')
  await simulation.runUntil(web.start())
  await simulation.run(2_000)

  let shoutCount = 0
  web.on('shout', () => shoutCount++)
  /** @returns how many of the shouts have reached the server. */
  async function stream({ bytes = 30_000, everyMs = 1_000, count = 20, query = undefined } = {}) {
    shoutCount = 0
    for (let index = 0; index < count; index++) {
      if (query) view.viewModel(query)
      await simulation.run(everyMs / 2)
      camera.shout('G', new Uint8Array(bytes))
      await simulation.run(everyMs / 2)
    }
    return shoutCount
  }
  return { simulation, camera, door, web, view, stream }
}

t.test('the server leaves a stream, stays out when a peer joins, and returns later', async (t) => {
  const { simulation, door, web, stream } = await watch(t)
  t.equal(await stream(), 4)
  door.leave('G')
  door.join('G')
  t.equal(await stream(), 0)
  await simulation.run(30_000)
  t.strictSame(web.ownGroups(), ['G'])
})

t.test('rare large pictures are a stream too, and cost at most 10 kB/s', async (t) => {
  const { stream } = await watch(t)
  t.equal(await stream({ bytes: 500_000, everyMs: 10_000, count: 10 }), 2)
})

t.test('the server stays for light traffic, one large shout, and a short burst', async (t) => {
  const { stream } = await watch(t)
  t.equal(await stream({ bytes: 9_000, count: 100 }), 100)
  t.equal(await stream({ bytes: 1_000, everyMs: 2, count: 40 }), 40)
  await stream({ bytes: 1, everyMs: 10_000, count: 1 })
  t.equal(await stream({ bytes: 1_000_000, count: 1 }), 1)
  t.equal(await stream({ bytes: 100 }), 20)
})

t.test('a server whose user has named the group stays in it', async (t) => {
  const { stream } = await watch(t, false)
  t.equal(await stream(), 20)
})

t.test('a stream arrives only while a tab shows its shouts', async (t) => {
  const { camera, door, stream } = await watch(t)
  await stream()
  const showsShouts = true
  for (const query of [{}, { showsShouts, group: 'H' }, { showsShouts, node: door.uuid }])
    t.equal(await stream({ query, count: 3 }), 0, JSON.stringify(query))

  for (const choice of [{}, { group: 'G' }, { node: camera.uuid }]) {
    t.equal(await stream({ query: { showsShouts, ...choice } }), 20, JSON.stringify(choice))
    await stream({ count: 12 })
    t.equal(await stream({ count: 3 }), 0)
  }
})

t.test('the page names a group whose values it lacks, and reports no deletion', async (t) => {
  const { simulation, camera, view, stream } = await watch(t)
  await stream()
  t.strictSame(view.viewModel({}).unheardGroups, [])

  camera.set('exposure', 3, { group: 'G' })
  await simulation.run(60_000)
  await stream()
  const { unheardGroups, events } = view.viewModel({ node: camera.uuid })
  t.strictSame(unheardGroups, ['G'])
  t.match(JSON.stringify(events), 'set exposure')
  t.notMatch(JSON.stringify(events), 'deleted')
})
