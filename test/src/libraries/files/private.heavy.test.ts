/** Offers to one peer, and fetches that leave no hidden files. */

import t from 'tap'
import { encodeFilesMessage, FILES_CHANNEL } from '../../../../protocol/files/files.ts'
import { Simulation } from '../../../../sim/index.ts'
import { listOffers, privateOffers, publish } from '../../../../src/libraries/files/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

async function createNodes(t) {
  const simulation = new Simulation({ seed: 1, links: { bandwidthBytes: 2_000_000 } })
  t.teardown(() => simulation.stop())
  const [ada, bob, eve] = ['ada', 'bob', 'eve'].map((name) => simulation.createLyre({ name }))
  const got = []
  privateOffers(bob, (offer) => got.push(offer))
  await Promise.all([ada.start(), bob.start(), eve.start()])
  await simulation.run(2_000)
  const send = async (data) => {
    simulation.disk(ada).writeFile('/a', data)
    const share = await simulation.runUntil(publish(ada, ada.peer(bob.uuid), ['/a']))
    await simulation.run(500)
    return { share, offer: got.at(-1) }
  }
  return { simulation, ada, bob, eve, send, got, disk: simulation.disk(bob) }
}

t.test('a third node neither sees nor gets the files for a peer', async (t) => {
  const { simulation, ada, bob, eve, send, disk } = await createNodes(t)
  const heard = []
  eve.on('value', ({ key }) => heard.push(key)).on('join', ({ group }) => heard.push(group))
  const channel = eve.channel(FILES_CHANNEL)
  const { share, offer } = await send('secret')
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  t.equal(disk.readFile('/in/a', 'utf8'), 'secret')
  // This joins the group of the offer.
  eve.channel(offer.group.replace('~lyre/', ''))
  const answers = []
  channel.on('message', ({ content }) => answers.push(content.map(String)))
  const piece = { id: offer.id, piece: 0 }
  for (const { uuid } of [ada, bob])
    channel.send(uuid, encodeFilesMessage({ type: 'request', ...piece }))
  await simulation.run(1_000)
  const refusal = encodeFilesMessage({ type: 'refusal', ...piece }).map(String)
  t.same([heard, answers], [[], [refusal, refusal]])
  t.match(share.fleet, wholeList([{ peer: { name: 'bob' }, state: 'done' }]))
})

t.test('a third node cannot make an offer in the place of a peer', async (t) => {
  const { simulation, ada, bob, eve, send } = await createNodes(t)
  const { share } = await send('x')
  for (const { key, value } of ada.ownValues()) eve.set(key, value)
  share.close()
  await simulation.run(1_000)
  t.same(listOffers(bob), [])
})

t.test('files cannot be offered to a peer that is not here', async (t) => {
  const { ada } = await createNodes(t)
  for (const peer of [undefined, { uuid: 'a'.repeat(32) }]) {
    await t.rejects(publish(ada, peer, ['/a']), {
      name: 'UsageError',
      message: /peer that is here/,
    })
  }
})

t.test('with `memory`, a later version replaces only what a fetch wrote', async (t) => {
  const { simulation, send, disk } = await createNodes(t)
  const save = async (data) => {
    const { share, offer } = await send(data)
    await simulation.runUntil(offer.fetch({ to: '/in', memory: true }))
    share.close()
  }
  for (const data of ['one', 'two']) await save(data)
  t.same([disk.paths(), disk.readFile('/in/a', 'utf8')], [['/in/a'], 'two'])
  disk.writeFile('/in/a', 'mine')
  await t.rejects(save('three'), { entries: [{ name: 'a' }] })
})

t.test('with `memory`, an interrupted fetch leaves only its draft, and continues', async (t) => {
  const { simulation, send, disk } = await createNodes(t)
  const { offer } = await send(new Uint8Array(2_200_000).fill(7))
  const ending = new AbortController()
  const options = { to: '/in', memory: true }
  const onProgress = ({ bytes }) => bytes > 0 && ending.abort()
  await t.rejects(
    simulation.runUntil(offer.fetch({ ...options, signal: ending.signal, onProgress })),
  )
  t.match(disk.paths().join(), /^\/in\/a\.\w+\.part$/)
  const steps = []
  await simulation.runUntil(offer.fetch({ ...options, onProgress: (step) => steps.push(step) }))
  t.ok(steps[0].isChecking && steps[0].bytes > 0)
  t.same(disk.paths(), ['/in/a'])
})
