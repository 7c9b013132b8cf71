/** `lyre send`, whose exit code says whether the message arrived. */

import { once } from 'node:events'
import { connect } from 'node:net'
import t, { type Test } from 'tap'
import { REAL_NETWORK } from '../../../cli/shared/subcommand-runner.ts'
import { encodeIdentity } from '../../../protocol/zre/zre.ts'
import type { Lyre } from '../../../src/index.ts'
import { callCommand, ended, lyre, network as place } from '../../support/command.ts'
import { eventually } from '../../support/heard.ts'
import { dial, Link } from '../../support/link.ts'
import { freePort } from '../../support/nodes.ts'
import { startNodes, tell } from '../../support/simulation.ts'
import { serve, tellHello, uuidOf } from '../../support/stranger.ts'

/** Collects the messages that a node gets. */
function listen(node: Lyre | undefined): string[] {
  const heard: string[] = []
  for (const type of ['whisper', 'shout'] as const) {
    node?.on(type, (event) => void heard.push(tell(event)))
  }
  return heard
}

t.test('send ends with 0 once its message was read', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', group: 'CHAT' },
    { name: 'bob', group: 'CHAT' },
  )
  const heard = nodes.map(listen)
  const whisper = await lyre(['send', '--to', 'ada', 'good', 'morning'], { simulation })
  t.same(whisper, { code: 0, lines: ['ada has read it'], text: 'ada has read it', errors: '' })

  const { uuid = '' } = nodes[0] ?? {}
  const json = await lyre(['send', '--to', uuid, '--json', '--', '--x'], { simulation })
  t.same(JSON.parse(json.text), {
    ...{ reply: 'whisper', to: uuid, uuid },
    ...{ count: 1, confirmed: 1, lost: 0 },
  })

  const input = 'from a pipe'
  const shout = await lyre(['send', '--group', 'CHAT', '--count', '2', '-'], { simulation, input })
  t.match(shout, { code: 0, text: /(ada, bob|bob, ada) have read it/ })
  t.same(heard, [
    ['whisper good morning', 'whisper --x', 'shout CHAT from a pipe'],
    ['shout CHAT from a pipe'],
  ])
})

t.test('send ends with 1 if the recipients are not there', async (t) => {
  const { simulation } = await startNodes(t, { name: 'ada' }, { name: 'twin' }, { name: 'twin' })
  const missing = await lyre(['send', '--to', 'carol', 'hello'], { simulation })
  t.equal(missing.code, 1)
  t.match(missing.errors, /^lyre: carol is not here. Here: .*twin/)
  const empty = await lyre(['send', '--group', 'CHAT', 'hello'], { simulation })
  t.equal(empty.code, 1)
  t.match(empty.errors, 'group CHAT has 0 of 1 peers')
  const both = await lyre(['send', '--to', 'twin', 'hello'], { simulation })
  t.equal(both.code, 2)
  t.match(both.errors, /2 peers have this name; use one of their uuids: \w{32}, \w{32}/)
})

for (const event of ['enter', 'whisper'] as const) {
  t.test(`send ends with 1 if its peer stops running after ${event}`, async (t) => {
    const { simulation, nodes } = await startNodes(t, { name: 'rock' })
    const [rock] = nodes
    // After its enter, the peer still sends what the other node needs to enter.
    const delayMs = event === 'enter' ? 50 : 0
    rock?.on(event, () => simulation.schedule(delayMs, () => simulation.pause(rock)))
    const { code, errors } = await lyre(['send', '--to', 'rock', 'hello'], { simulation })
    t.equal(code, 1)
    t.match(errors, '0 of 1 recipients confirmed the message: rock')
  })
}

t.test('send ends with 1 if a recipient leaves instead of reading', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', group: 'CHAT' },
    { name: 'bob', group: 'CHAT' },
  )
  const [, bob] = nodes
  bob?.on('enter', () => void bob.stop())
  const { code, text, errors } = await lyre(['send', '--group', 'CHAT', '--count', '2', 'hi'], {
    simulation,
  })
  t.same({ code, text }, { code: 1, text: '' })
  t.match(errors, 'group CHAT has 1 of 2 peers')
})

t.test('send ends with 0 for a peer that confirms no messages', async (t) => {
  const node = await place()
  const inboxPort = await serve(t, (socket) => {
    const write = socket.write.bind(socket)
    // ZMTP 3.0 has no PING. The twelfth byte of the greeting is the minor version.
    socket.write = (bytes: Uint8Array) => {
      if (bytes[0] === 0xff) bytes[11] = 0
      return write(bytes)
    }
    new Link(socket, 'ROUTER')
  })

  const port = await freePort()
  const listening = ['--mailbox-port', String(port)]
  // Waits 10 s for a confirmation, which takes half a second with this clock.
  const network = {
    ...REAL_NETWORK,
    get now() {
      return 20 * performance.now()
    },
  }
  const args = ['send', ...node, ...listening, '--wait', '20s', '--to', 'x', 'hi']
  const send = callCommand(t, args, { network })

  const mailbox = await connected(t, port)
  tellHello(mailbox, { endpoint: `tcp://127.0.0.1:${inboxPort}`, name: 'x' })
  const alive = setInterval(() => mailbox.tell({ type: 'ping' }), 500)
  t.teardown(() => clearInterval(alive))
  t.match(await ended(send), { code: 0, text: 'sent to x; 1 of 1 do not confirm messages' })
})

/** Connects as a peer to a node that may not listen yet. */
async function connected(t: Test, port: number): Promise<Link> {
  await eventually('it listens', async () => {
    const socket = connect(port, '127.0.0.1')
    const listens = await once(socket, 'connect').then(
      () => true,
      () => false,
    )
    socket.destroy()
    return listens
  })
  const identity = encodeIdentity(uuidOf(7))
  const link = dial(t, `tcp://127.0.0.1:${port}`, { socketType: 'DEALER', identity })
  await link.ready()
  return link
}
