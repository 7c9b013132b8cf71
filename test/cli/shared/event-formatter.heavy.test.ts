/** How peers are shown to a person, whatever their names are. */

import t from 'tap'
import { EventFormatter, headersOf } from '../../../cli/shared/event-formatter.ts'
import { createLyre } from '../../../src/index.ts'
import { createNodes } from '../../support/nodes.ts'

t.test('each peer has a name of its own, different from ours', async (t) => {
  const long = 'x'.repeat(40)
  const names = [
    ...['ada', 'ada\u0001', 'ada\u200b', 'ad\u200ca', ' ada', 'bob', `${long}1`, `${long}2`],
    ...['   ', 'bob#0123ab', 'eve', 'me\u2060'],
  ] as const
  const nodes = await createNodes(t, ['me', ...names])
  const { lyre } = nodes[0]
  const words = new EventFormatter(lyre, { depth: 1 })
  const shown = new Map(lyre.peers().map((peer) => [peer.name, words.nameOf(peer)]))
  t.equal(shown.get('bob'), 'bob', 'who is like nobody is shown by name')
  t.equal(shown.get('eve'), 'eve')
  const told = names.filter((name) => name !== 'bob' && name !== 'eve')
  for (const name of told) t.match(shown.get(name), /#[0-9a-f]{6}$/, JSON.stringify(name))
})

t.test('a message that begins with /me describes its sender', async (t) => {
  const [{ lyre }, bob] = await createNodes(t, ['ada@laptop', 'bob'])
  const words = new EventFormatter(lyre, { depth: 1 })
  t.equal(words.own('/me waves', { group: 'CHAT' }), '[CHAT] * ada@laptop waves')
  const shout = { type: 'shout', group: 'CHAT', content: [new TextEncoder().encode('/me sings')] }
  const event = { ...shout, peer: lyre.peer(bob.lyre.uuid) } as Parameters<
    EventFormatter['describe']
  >[0]
  t.equal(words.describe(event), '[CHAT] * bob sings')
  const isNamed = (text: string) => words.isNamed([new TextEncoder().encode(text)])
  t.ok(isNamed('hello ada') && isNamed('hello ada@laptop!'), 'ada@laptop is called ada, too')
  t.notOk(isNamed('hello laptop') || isNamed('hello adam'))
})

t.test('a message cannot move the cursor or imitate another peer', async (t) => {
  const bad = '\x1b[2J\x07bad\u202e\u009b'
  const [{ lyre }, node] = await createNodes(t, ['ada', bad])
  const words = new EventFormatter(lyre, { depth: 1 })
  const content = ['\x1b[31mred\r', 'one\n[CHAT] eve: forged'].map((part) =>
    new TextEncoder().encode(part),
  )
  const event = { type: 'shout', group: 'CHAT', content, peer: lyre.peer(node.lyre.uuid) }
  t.same(words.describe(event as Parameters<EventFormatter['describe']>[0]).split('\n'), [
    '[CHAT] [2Jbad: [31mred',
    '[CHAT] [2Jbad: one',
    '[CHAT] [2Jbad: [CHAT] eve: forged',
  ])
})

t.test('a final line feed is not shown as an empty line', async (t) => {
  const [{ lyre }] = await createNodes(t, ['ada'])
  const words = new EventFormatter(lyre, { depth: 1 })
  t.equal(words.own('up 3 days\n', { group: 'CHAT' }), '[CHAT] ada: up 3 days')
  t.equal(words.own('one\n\n', { group: 'CHAT' }), '[CHAT] ada: one\n[CHAT] ada: ')
})

t.test('headers that Lyre sets are not shown', async (t) => {
  const headers = {
    room: 'kitchen',
    'X-LYRE-ID': 'a'.repeat(32),
    'X-PUBLICKEY': 'b'.repeat(40),
    'lyre-visitor': 'yes',
  }
  t.same(headersOf({ headers }), ['room=kitchen'])
})

t.test('the own name may have any sign of a regular expression', async (t) => {
  for (const name of ['pi-1', 'ada@my-laptop', '\\^$.*+?()[]{}|/-,#']) {
    t.doesNotThrow(() => new EventFormatter(createLyre({ name }), { depth: 8 }), name)
  }
})
