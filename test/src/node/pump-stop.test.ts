/** Foreign peers read the last messages of a node before it says goodbye. */

import t from 'tap'
import { decodeZre, encodeIdentity, encodeZre, type ZreCommand } from '../../../protocol/zre/zre.ts'
import { uuidOf } from '../../support/harmony.ts'
import { instantNode } from '../../support/instant-node.ts'
import { Raw } from '../../support/raw.ts'
import { World } from '../../support/world.ts'

const PORT = 49_999

/** A node, and a foreign peer that has entered it and whose inbox does not name itself. */
async function meet() {
  const world = new World()
  const lyre = instantNode({ name: 'alice' }, world.host())
  await lyre.start()

  const inboxes = await Raw.listen(world, { socketType: 'ROUTER', port: PORT })
  const port = Number(lyre.endpoint?.split(':').at(-1))
  const identity = encodeIdentity(uuidOf(1))
  const mailbox = Raw.connect(world, { socketType: 'DEALER', port, identity })
  await world.settle()

  let sequence = 0
  const say = async (command: ZreCommand) => {
    const [header = new Uint8Array(0)] = encodeZre(command, ++sequence)
    mailbox.send(header)
    await world.settle()
  }
  const endpoint = `tcp://127.0.0.1:${PORT}`
  await say({ type: 'hello', endpoint, groups: [], status: 0, name: 'zyre', headers: {} })
  await world.advance(1_000)

  return {
    world,
    lyre,
    say,
    /** The types of the messages that the foreign peer got, in order. */
    heard: () => {
      const headers = inboxes[0]?.messages.filter(([first]) => first === 0xaa) ?? []
      return headers.map((header) => decodeZre([header]).type)
    },
    /** Whether the last beacon was a goodbye, with port 0. */
    isGone: () =>
      world.datagrams
        .at(-1)
        ?.bytes.subarray(-2)
        .every((octet) => octet === 0),
  }
}

t.test(
  'a foreign peer reads the last messages before we say goodbye (harmony.md 6.6)',
  async (t) => {
    const { world, lyre, say, heard, isGone } = await meet()
    t.equal(lyre.whisper(uuidOf(1), 'last words'), 1)
    const stopping = lyre.stop()
    await world.settle()
    t.strictSame(heard(), ['hello', 'whisper', 'ping'])
    t.notOk(isGone())
    await say({ type: 'ping-ok' })
    t.strictSame(heard(), ['hello', 'whisper', 'ping', 'goodbye'])
    t.ok(isGone())
    await stopping
    t.match(lyre.diagnostics().messages, { confirmed: 1, lost: 0 })
  },
)

t.test('a foreign peer that does not answer gets the goodbye within lingerMs', async (t) => {
  const { world, lyre, heard, isGone } = await meet()
  lyre.whisper(uuidOf(1), 'last words')
  const beganAt = world.now
  const stopping = lyre.stop({ lingerMs: 500 }).then(() => world.now - beganAt)
  await world.advance(449)
  t.notOk(isGone())
  await world.advance(51)
  t.strictSame(heard().at(-1), 'goodbye')
  t.ok(isGone())
  t.ok((await stopping) <= 500)
})

t.test('an aborted signal ends the wait for a foreign peer', async (t) => {
  const { world, lyre, heard } = await meet()
  const patience = new AbortController()
  lyre.whisper(uuidOf(1), 'last words')
  const stopping = lyre.stop({ signal: patience.signal })
  await world.settle()
  patience.abort()
  await world.settle()
  await stopping
  t.strictSame(heard().at(-1), 'goodbye')
})

t.test('a stop without unread messages does not wait', async (t) => {
  const { world, lyre } = await meet()
  const stopping = lyre.stop()
  await world.settle()
  await stopping
  t.equal(lyre.diagnostics().state, 'stopped')
})
