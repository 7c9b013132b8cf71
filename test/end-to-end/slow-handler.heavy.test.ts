/** A node whose handler computes, and a sender that leaves before its messages are handled. */

import t from 'tap'
import { createNodes, type Node } from '../support/nodes.ts'
import { enter } from '../support/stranger.ts'

/** Their handling takes longer than a node keeps the connection of a peer that has left. */
const COUNT = 80

/** Lets each whisper take 30 ms, and answers it, so that the node also writes meanwhile. */
function slowDown({ lyre }: Node): void {
  lyre.on('whisper', ({ peer }) => {
    for (const endAt = performance.now() + 30; performance.now() < endAt; );
    lyre.whisper(peer.uuid, 'done')
  })
}

function whisperCountOf({ story }: Node): number {
  return story.filter((line) => line.startsWith('whisper ')).length
}

t.test('a slow handler gets the last messages of a foreign peer', async (t) => {
  const [alice] = await createNodes(t, ['alice'])
  const { mailbox, inboxSocket, name } = await enter(t, alice, { index: 1 })
  slowDown(alice)

  for (let count = 0; count < COUNT; count++) mailbox.tell({ type: 'whisper', content: [] })
  await alice.next('whisper', name)
  mailbox.end()
  inboxSocket.destroy()

  await alice.next('exit', name)
  t.equal(whisperCountOf(alice), COUNT)
})

t.test('a slow handler gets the last messages of a node that stops', async (t) => {
  const [alice, bob] = await createNodes(t, ['alice', 'bob'])
  slowDown(alice)

  for (let count = 0; count < COUNT; count++) bob.lyre.whisper(alice.lyre.uuid, 'job')
  await alice.next('whisper', 'bob')
  await bob.lyre.stop({ lingerMs: 0 })

  await alice.next('exit', 'bob')
  t.equal(whisperCountOf(alice), COUNT)
})
