/** Protocols of applications beside their own messages, in virtual time. */

import t from 'tap'
import { type Lyre, type Peer, text } from '../../../../src/index.ts'
import type { Channel } from '../../../../src/node/channels/channel.ts'
import { startNodes, tell } from '../../../support/simulation.ts'

function listen(channel: Channel): string[] {
  const heard: string[] = []
  channel.on('enter', ({ peer }) => heard.push(`enter ${peer.name}`))
  channel.on('exit', ({ peer }) => heard.push(`exit ${peer.name}`))
  channel.on('message', ({ peer, content }) => heard.push(`${peer.name}: ${text(content)}`))
  return heard
}

/** All events of the application. */
function eventsOf(lyre: Lyre): string[] {
  const told: string[] = []
  for (const type of ['enter', 'join', 'leave', 'whisper', 'shout', 'exit'] as const) {
    lyre.on(type, (event) => told.push(tell(event)))
  }
  return told
}

t.test(
  'a channel has the peers that opened it, and the application sees nothing of it',
  async (t) => {
    const { simulation, nodes } = await startNodes(
      t,
      { name: 'ada' },
      { name: 'bob' },
      { name: 'eve' },
    )
    const [ada, bob, eve] = nodes as [Lyre, Lyre, Lyre]
    const told = nodes.map(eventsOf)

    const scores = ada.channel('acme/scores')
    t.equal(ada.channel('acme/scores'), scores)
    const heard = [listen(scores), listen(bob.channel('acme/scores'))]
    await simulation.run(2_000)
    t.strictSame(heard, [['enter bob'], ['enter ada']])
    t.strictSame(
      scores.peers().map(({ name }) => name),
      ['bob'],
    )

    t.equal(scores.send(bob.uuid, ['3', '1']), 1)
    t.equal(scores.send(eve.uuid, 'nobody listens'), 0)
    t.equal(bob.channel('acme/scores').shout('all'), 1)
    ada.whisper(bob.uuid, ['~lyre/acme/scores', 'mine'])
    await simulation.run(100)
    t.strictSame(heard, [
      ['enter bob', 'bob: all'],
      ['enter ada', 'ada: 3\n1'],
    ])
    t.strictSame(told, [
      ['enter', 'enter'],
      ['enter', 'enter', 'whisper ~lyre/acme/scores\nmine'],
      ['enter', 'enter'],
    ])
    for (const node of nodes) {
      t.strictSame([node.ownGroups(), node.peerGroups()], [[], []])
      for (const { groups } of node.peers()) t.strictSame(groups, [])
    }

    await Promise.all([bob.stop(), simulation.run(2_000)])
    t.equal(heard[0]?.at(-1), 'exit bob')

    scores.close()
    t.equal(scores.shout('gone'), 0)
    t.not(ada.channel('acme/scores'), scores)
  },
)

t.test('a message that waits can be taken back by its signal', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const [ours, theirs] = nodes.map((node) => node.channel('x')) as [Channel, Channel]
  const heard = listen(theirs)
  await simulation.run(2_000)
  const leaving = new AbortController()
  const { signal } = leaving
  const load = new Uint8Array(1_000_000)
  for (let count = 0; count < 20; count++) t.equal(ours.send(bob.uuid, load), 1)
  t.equal(ours.send(bob.uuid, 'not any more', { signal }), 1)
  t.equal(ours.send(bob.uuid, 'the end'), 1)
  leaving.abort()
  t.equal(ours.send(bob.uuid, 'never', { signal }), 0)
  await simulation.run(20_000)
  t.equal(heard.length, 22)
  t.equal(heard.at(-1), 'ada: the end')
  t.match(ada.diagnostics().messages, { waiting: 0, waitingBytes: 0, lost: 0 })
})

t.test(
  'messages in a channel that wait for a crashed peer never reach its successor',
  async (t) => {
    const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
    const [ada, bob] = nodes as [Lyre, Lyre]
    const [ours] = nodes.map((node) => node.channel('x')) as [Channel, Channel]
    await simulation.run(2_000)
    simulation.crash(bob)
    await simulation.run(1_000)
    // The socket takes the first ones.
    for (let count = 0; count < 20; count++)
      t.equal(ours.send(bob.uuid, new Uint8Array(500_000)), 1)
    const next = simulation.restart(bob, { keepUuid: true })
    const told = eventsOf(next)
    await next.start()
    await simulation.run(20_000)
    t.strictSame(told, ['enter'])
    t.match(ada.diagnostics().messages, { waiting: 0, waitingBytes: 0 })
  },
)

t.test('names of channels are checked, and their groups are not for join()', async (t) => {
  const { nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes as [Lyre]
  t.throws(() => ada.channel(''), { name: 'UsageError' })
  t.throws(() => ada.join('~lyre/x'), { name: 'UsageError', message: /channel\('x'\)/ })
  t.equal(ada.leave('~lyre/x'), false)
})

t.test('a message in a channel can have 1,022 frames', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ours, theirs] = nodes.map((node) => node.channel('x')) as [Channel, Channel]
  const heard = listen(theirs)
  await simulation.run(2_000)
  const [bob] = ours.peers() as [Peer]
  const frames = Array.from({ length: 1_023 }, () => '')
  t.throws(() => ours.send(bob, frames), { name: 'UsageError', message: /allows 1022/ })
  t.equal(ours.send(bob, frames.slice(1)), 1)
  await simulation.run(100)
  t.equal(heard.length, 2)
})

t.test('messages of a channel that still wait are sent before the goodbye', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ours, theirs] = nodes.map((lyre) => lyre.channel('acme/scores'))
  await simulation.run(2_000)
  let count = 0
  theirs.on('message', () => count++)
  for (let sent = 0; sent < 300; sent++) ours.send(nodes[1].uuid, new Uint8Array(16_384))
  await Promise.all([nodes[0].stop({ lingerMs: 10_000 }), simulation.run(20_000)])
  t.equal(count, 300)
})
