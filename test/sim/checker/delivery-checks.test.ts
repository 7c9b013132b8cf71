/** The checker of messages, with histories that are written by hand. */

import t from 'tap'
import { encodeMark } from '../../../protocol/channels/channels.ts'
import { CheckedNodes } from '../../../sim/checker/checked-nodes.ts'
import { MessageChecks } from '../../../sim/checker/delivery-checks.ts'

const CONDITIONS = {
  travelMs: 1,
  losesBeacons: false,
  isSlow: false,
  hasShortQueues: false,
  nodeCount: 2,
}
const IN_CHANNEL = [encodeMark({ type: 'message', name: 'news' }), new Uint8Array(1)]

/**
 * Checks what alice whispers to bob, and returns the findings. Each step is one millisecond after
 * the last, and is one of `NODE enter`, `NODE exit LOST`, `NODE restarts`, `alice sends TEXT` and
 * `bob receives TEXT`. The text `channel` stands for a whisper in a channel.
 */
function checker(steps: readonly string[]): string[] {
  const clock = { now: 0 }
  const nodes = new CheckedNodes(clock)
  const findings: string[] = []
  const run = { clock, nodes, recentFaults: { has: () => false } }
  const checks = new MessageChecks(run, CONDITIONS, (invariant, { expected }) => {
    findings.push(`${invariant}: ${expected}`)
  })

  const start = (uuid: string) => {
    nodes.fault({ type: 'create', node: { uuid, lyre: { diagnostics: () => ({}) } } })
    nodes.action(nodes.withUuid(uuid), { type: 'start' })
  }
  start('alice')
  start('bob')

  for (const step of steps) {
    clock.now++
    const [name, verb, word] = step.split(' ')
    const node = nodes.withUuid(name)
    const uuid = name === 'alice' ? 'bob' : 'alice'
    const content = word === 'channel' ? IN_CHANNEL : [new TextEncoder().encode(word)]
    if (verb === 'restarts') start(name)
    else if (verb === 'sends') checks.action(node, { type: 'whisper', uuid, content, count: 1 })
    else {
      const type = verb === 'receives' ? 'whisper' : verb
      const event = { type, peer: { uuid }, content, lost: Number(word) }
      checks.event(node, event)
      nodes.event(node, event, false)
    }
  }

  checks.checkCalm()
  return findings
}

/** Alice sends the same first message in two contacts, as a channel does. */
const REPEATED = [
  'bob enter',
  'alice enter',
  'alice sends open',
  'alice sends old',
  'alice exit 2',
  'alice enter',
  'alice sends open',
]

t.test('a message that equals a lost one of an earlier contact is not missed', async (t) => {
  const arrived = [...REPEATED, 'bob receives open']
  t.same(checker(arrived), [], 'as the last message')
  t.same(checker([...arrived, 'alice sends new', 'bob receives new']), [], 'before another one')
  const both = [...arrived, 'alice sends old', 'alice sends new', 'bob receives old']
  t.same(checker([...both, 'bob receives new']), [], 'before a second repeated one')
})

t.test('equal messages of two contacts may both arrive', async (t) => {
  const late = ['bob receives open', 'bob receives old', 'bob exit 0', 'bob enter']
  t.same(checker([...REPEATED, ...late, 'bob receives open']), [])
})

t.test('a message is not taken for an equal one to an earlier process', async (t) => {
  const restarted = REPEATED.toSpliced(5, 0, 'bob restarts', 'bob enter')
  t.same(checker([...restarted, 'bob receives open']), [])
  const [first] = checker([...restarted, 'bob receives open', 'bob receives old'])
  t.equal(first, 'I4: each message of the peer once, in order', 'so an older one is out of order')
})

t.test('a gap after a repeated message is found', async (t) => {
  const steps = [...REPEATED, 'bob receives open', 'alice sends new']
  const gap = 'I4: the whisper of 9 ms, because the contact went on'
  t.equal(checker(steps)[0], gap, 'at the end')
  t.equal(checker([...steps, 'alice sends last', 'bob receives last'])[0], gap, 'between two')
})

t.test('one of two equal messages of one contact is missed', async (t) => {
  const sent = ['bob enter', 'alice enter', 'alice sends open', 'alice sends open']
  const [first] = checker([...sent, 'bob receives open'])
  t.equal(first, 'I4: the whisper of 4 ms, because the contact went on')
})

t.test('a channel may withdraw its whisper when the peer exits', async (t) => {
  const met = ['bob enter', 'alice enter']
  const returned = ['alice exit 0', 'alice enter']
  const withdrawn = [...met, 'alice sends channel', ...returned]
  t.same(checker(withdrawn), [])
  t.same(
    checker([...withdrawn, 'alice sends channel', 'bob receives channel']),
    [],
    'and repeat it',
  )

  const uncounted = ['I19: 1 missing messages in the field lost of its exits']
  const plain = ['alice sends plain', ...returned]
  t.same(checker([...met, ...plain]), uncounted, 'a plain whisper has to count as lost')
  const arrived = [...met, 'alice sends channel', 'bob receives channel']
  t.same(checker([...arrived, ...plain]), uncounted, 'also after one in a channel has arrived')
  const both = ['I19: 2 missing messages in the field lost of its exits']
  t.same(checker([...withdrawn, ...plain]), both, 'and after one was withdrawn at an earlier exit')
})
