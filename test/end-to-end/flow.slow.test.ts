// What a peer that does not read, and a sender that does not wait, cost the sender and all others.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { type LyreOptions, text } from '../../src/index.ts'
import { sendPastBurst } from '../support/bursts.ts'
import { type Child, startChild } from '../support/child.ts'
import { eventually } from '../support/heard.ts'
import { createNode, createNodes, freePort, type Node } from '../support/nodes.ts'

const SCRIPT = new URL('./flow.mjs', import.meta.url)
const NODE = new URL('./node.mjs', import.meta.url)
const MIB = 2 ** 20
/**
 * The options and the flag of Node.js that docs/reference/raspberry-pi.md recommends for a
 * Raspberry Pi.
 */
const PI = {
  limits: {
    queueBytesMax: MIB,
    queueMessagesMax: 8_192,
    queueTotalBytesMax: 16 * MIB,
    messageBytesMax: MIB,
    peersMax: 128,
    arrivalsMax: 128,
    unreadBytesMax: 16 * MIB,
    eventBytesMax: 4 * MIB,
  },
}
const PI_ARGS = ['--max-semi-space-size=2']
const SEND_MS = 2_500

function start(t: Test, options: object, nodeArgs: readonly string[] = []): Child {
  return startChild(t, SCRIPT, [JSON.stringify(options)], nodeArgs)
}

async function sums(children: readonly Child[]): Promise<number[]> {
  for (const child of children) child.send({})
  const lines = await Promise.all(children.map((child) => child.next('heard')))
  return lines.flatMap(({ counts }) => counts)
}

/** Lets the sender shout once at a time, until each node of that process has heard one more. */
async function allHear(sender: Child, listeners: Child): Promise<void> {
  const before = await sums([listeners])
  await eventually('all hear a shout', async () => {
    sender.send({ ms: 0 })
    await sender.next('sent')
    return (await sums([listeners])).every((count, index) => count > (before[index] as number))
  })
}

for (const [bytes, waits] of [
  [1_024, false],
  [1_024, true],
  [65_536, false],
] as const) {
  const how = waits ? 'that waits' : 'that never waits'
  t.test(`30 peers, one stalled, shouts of ${bytes} bytes, a sender ${how}`, async (t) => {
    const beaconPort = await freePort()
    const listeners = start(t, { listeners: 29, beaconPort })
    const stalled = start(t, { listeners: 1, beaconPort })
    await Promise.all([listeners.next('started'), stalled.next('started')])
    const sending = { sender: { peers: 30, bytes, waits }, beaconPort, options: PI }
    const sender = start(t, sending, PI_ARGS)
    await sender.next('ready')

    stalled.kill('SIGSTOP')
    // A sender that does not wait continues until the stalled peer exits, which may take long on a
    // busy machine.
    sender.send({ ms: SEND_MS, ...(!waits && { until: 'limit' }) })
    const { rssMax, exits, messages } = await sender.next('sent')

    t.comment(`${Math.round(rssMax / MIB)} MiB`, exits, messages)
    t.ok(rssMax < 150 * 10 ** 6, 'RSS stays below 150 MB')
    const { sent, waiting, unconfirmed, confirmed, lost, dropped } = messages
    t.equal(waiting + unconfirmed + confirmed + lost + dropped, sent, 'each message is counted')

    // A sender that waits loses only the stalled peer.
    const exitCount = Object.values(exits).reduce((sum: number, count) => sum + Number(count), 0)
    if (waits) t.ok(exitCount <= 1)
    else t.ok(exits.limit >= 1, 'the one that does not read has gone')
    // A sender that never waits also overflows the queues of the others, which may then have heard
    // nothing so far.
    if (waits) t.ok(Math.min(...(await sums([listeners]))) > 0, 'all others have heard it')
    await t.resolves(allHear(sender, listeners), 'all others hear it while one is stalled')

    stalled.kill('SIGCONT')
    await t.resolves(allHear(sender, stalled), 'and it hears again once it goes on')

    // The sender ends first, because it warns of shouts that a stopping listener has not read.
    for (const child of [sender, listeners, stalled]) {
      child.end()
      t.equal(await child.exited, 0)
    }
    t.equal(listeners.errors + stalled.errors, '')
    if (waits) t.equal(sender.errors, '')
    else t.match(sender.errors, /^lyre: messages to \w+ were dropped, because this program/)
  })
}

t.test('100,000 whispers in one turn arrive, and so do 32 MiB', async (t) => {
  const [alice, bob] = await createNodes(t, ['alice', 'bob'])
  let heard = 0
  let bytes = 0
  const done = new Promise<void>((resolve) => {
    bob.lyre.on('whisper', ({ content }) => {
      heard++
      bytes += content[0]?.length ?? 0
      if (text(content) === 'end') resolve()
    })
  })

  for (let count = 0; count < 100_000; count++) {
    if (alice.lyre.whisper(bob.lyre.uuid, `number ${count}`) !== 1) t.fail()
  }
  await alice.lyre.drained()

  const portion = new Uint8Array(2 ** 15)
  for (let count = 0; count < 1_024; count++) {
    if (alice.lyre.whisper(bob.lyre.uuid, portion) !== 1) t.fail()
  }
  t.ok(alice.lyre.congested({ peer: bob.lyre.uuid }))

  alice.lyre.whisper(bob.lyre.uuid, 'end')
  await done
  t.equal(heard, 101_025)
  t.ok(bytes > 2 ** 25)
  t.notOk(alice.lyre.congested())
  t.same(alice.story, ['enter bob'])
})

t.test('a group with a policy keeps a peer that does not read', async (t) => {
  const beaconPort = await freePort()
  const alice = createNode(t, {
    name: 'alice',
    beaconPort,
    overflow: { NEWS: 'drop-newest', STATE: 'drop-oldest' },
    limits: { queueBytesMax: MIB },
  })
  await alice.lyre.start()

  const bob = startChild(t, NODE, [JSON.stringify({ name: 'bob', beaconPort })])
  const { uuid } = await bob.next('start')
  bob.send({ call: 'join', args: ['NEWS'] })
  bob.send({ call: 'join', args: ['STATE'] })
  await alice.next('join', 'bob')
  await alice.next('join', 'bob')

  bob.kill('SIGSTOP')
  const filler = new Uint8Array(2 ** 14)
  // More than both operating systems buffer, plus half of the mailbox.
  for (let count = 0; count < 2_000; count++) {
    alice.lyre.shout('NEWS', filler)
    if (count % 50 === 0) await new Promise((resolve) => setImmediate(resolve))
  }

  const { dropped } = alice.lyre.diagnostics().messages
  t.ok(dropped > 0, `${dropped} were left out`)
  t.equal(alice.lyre.shout('NEWS', 'late'), 0, 'the newest is')
  t.equal(alice.lyre.whisper(uuid, 'there is room for others'), 1)
  t.same(
    alice.story.filter((line) => line.startsWith('exit')),
    [],
  )

  bob.kill('SIGCONT')
  t.same((await bob.next('whisper')).content, ['there is room for others'])
  const messages = () => alice.lyre.diagnostics().messages
  while (messages().waiting + messages().unconfirmed > 0) {
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
  t.match(messages(), { lost: 0, sent: messages().confirmed + messages().dropped })
})

/**
 * Alice in this process, and nodes with these names in their own processes. All are in group FLOW.
 */
async function aliceAnd(
  t: Test,
  names: readonly string[],
  options: LyreOptions,
): Promise<{ readonly alice: Node; readonly others: readonly Child[] }> {
  const beaconPort = await freePort()
  const alice = createNode(t, { name: 'alice', beaconPort, ...options })
  await alice.lyre.start()
  const others = names.map((name) => startChild(t, NODE, [JSON.stringify({ name, beaconPort })]))
  for (const other of others) {
    await other.next('start')
    other.send({ call: 'join', args: ['FLOW'] })
  }
  await alice.lyre.waitForPeers(names.length, { group: 'FLOW', timeoutMs: 20_000 })
  return { alice, others }
}

const turn = () => new Promise((resolve) => setImmediate(resolve))

t.test('with drop-oldest a peer that slept gets the latest messages', async (t) => {
  const { alice, others } = await aliceAnd(t, ['bob'], {
    overflow: { FLOW: 'drop-oldest' },
    limits: { queueBytesMax: MIB },
  })
  const [bob] = others as [Child]

  bob.kill('SIGSTOP')
  const filler = new Uint8Array(2 ** 14)
  const last = 1_999
  for (let count = 0; count <= last; count++) {
    if (alice.lyre.shout('FLOW', [String(count), filler]) !== 1) t.fail()
    if (count % 50 === 0) await turn()
  }
  const { dropped } = alice.lyre.diagnostics().messages
  t.ok(dropped > 0, `${dropped} were left out`)

  alice.lyre.whisper(alice.lyre.peers()[0] ?? '', 'all')
  bob.kill('SIGCONT')
  await bob.next('whisper')
  const heard = bob.heard.items
    .filter(({ event }) => event === 'shout')
    .map(({ content }) => Number(content[0]))

  t.same(
    heard,
    heard.toSorted((one, other) => one - other),
    'in order',
  )
  t.equal(heard[0], 0)
  t.equal(heard.at(-1), last)
  t.equal(heard.length, last + 1 - dropped, 'each is heard, or counted as left out')
  t.notOk(alice.story.some((line) => line.startsWith('exit')))
})

t.test('drained() waits for a stopped peer only until that is evasive', async (t) => {
  const { alice, others } = await aliceAnd(t, ['bob', 'carol'], {
    evasiveTimeoutMs: 2_000,
    silentTimeoutMs: 10_000,
  })
  const { lyre } = alice
  const [bob, carol] = ['bob', 'carol'].map((name) => lyre.peersByName(name)[0]?.uuid ?? '')

  others[1]?.kill('SIGSTOP')
  // Sent in one turn, so that no deadline passes: more than the systems buffer, and less than the
  // limit.
  for (let count = 0; count < 24; count++) lyre.whisper(carol ?? '', new Uint8Array(MIB))
  t.ok(lyre.congested({ peer: carol ?? '' }))

  await lyre.drained({ peer: bob ?? '' })
  t.ok(lyre.congested() && lyre.congested({ group: 'FLOW' }))
  t.notOk(lyre.congested({ group: 'OTHER' }))
  await t.rejects(lyre.drained({ group: 'FLOW', timeoutMs: 1 }), { name: 'TimeoutError' })

  const abort = new AbortController()
  const aborted = lyre.drained({ signal: abort.signal })
  abort.abort(new Error('enough'))
  await t.rejects(aborted, { message: 'enough' })
  t.notOk(alice.story.includes('evasive carol'))

  await lyre.drained({ group: 'FLOW' })
  t.equal(alice.story.at(-1), 'evasive carol')
  t.equal(lyre.shout('FLOW', 'still to both'), 2)
  await others[0]?.heard.next('it', ({ content: [first] = [] }) => first === 'still to both')
})

t.test('a stop ends the wait for a peer that does not read', async (t) => {
  const { alice, others } = await aliceAnd(t, ['bob'], {})
  others[0]?.kill('SIGSTOP')
  while (!alice.lyre.congested()) alice.lyre.shout('FLOW', new Uint8Array(2 ** 16))
  const drained = alice.lyre.drained()
  await alice.lyre.stop({ lingerMs: 0 })
  await drained
  t.notOk(alice.lyre.congested())
})

t.test('several peers that do not read share one limit', async (t) => {
  const queueTotalBytesMax = 4 * MIB
  const { alice, others } = await aliceAnd(t, ['bob', 'carol', 'dave', 'erin'], {
    limits: { queueBytesMax: 3 * MIB, queueTotalBytesMax },
  })
  const { lyre } = alice

  const [, ...sleepers] = others
  for (const sleeper of sleepers) sleeper.kill('SIGSTOP')
  // Messages to a peer that still seems to confirm would be refused.
  await eventually('the stopped peers are evasive', () =>
    ['carol', 'dave', 'erin'].every((name) => alice.story.includes(`evasive ${name}`)),
  )
  const uuids = lyre.peers().map(({ uuid }) => uuid)
  const bob = lyre.peersByName('bob')[0]?.uuid ?? ''
  const exits = () => alice.heard.items.filter(({ type }) => type === 'exit')

  let most = 0
  let toBob = 0
  while (exits().length < 3) {
    // Each peer gets its own bytes, because those of a shout count once.
    for (const uuid of uuids) {
      const queued = await sendPastBurst(() => lyre.whisper(uuid, ['.', new Uint8Array(2 ** 14)]))
      if (uuid === bob) toBob += queued
    }
    most = Math.max(most, lyre.diagnostics().messages.waitingBytes)
    await lyre.drained({ peer: bob })
    await turn()
  }

  t.ok(most <= queueTotalBytesMax, `${most} octets waited at most`)
  for (const exit of exits()) t.match(exit, { cause: 'limit' })

  lyre.whisper(bob, 'end')
  await others[0]?.heard.next('the end', ({ content: [first] = [] }) => first === 'end')
  const heard = others[0]?.heard.items.filter(({ event }) => event === 'whisper').length
  t.equal(heard, toBob + 1, 'bob hears all')

  for (const sleeper of sleepers) sleeper.kill('SIGCONT')
  await lyre.waitForPeers(4, { timeoutMs: 20_000 })
})

t.test('an application that blocks or does not read delays no other', async (t) => {
  const beaconPort = await freePort()
  const blocksUntil = join(t.testdir(), 'go')
  const well = start(t, { listeners: 1, beaconPort })
  const unread = start(t, { listeners: 1, unread: true, beaconPort, options: PI })
  const blocked = start(t, { listeners: 1, blocksUntil, beaconPort })
  await Promise.all([well, unread, blocked].map((child) => child.next('started')))
  const alice = createNode(t, { name: 'alice', beaconPort })
  await alice.lyre.start()
  await alice.lyre.waitForPeers(3, { group: 'FLOW', timeoutMs: 20_000 })
  const count = 3_000
  for (let index = 0; index < count; index++) alice.lyre.shout('FLOW', new Uint8Array(1_000))
  const heardAll = (child: Child) => async () => (await sums([child]))[0] === count
  await eventually('who is well hears all', heardAll(well))
  await eventually('who does not read its events, too', heardAll(unread))
  t.same(blocked.heard.items.length, 1, 'while the third one still blocks')
  writeFileSync(blocksUntil, '')
  await eventually('which then hears all, late', heardAll(blocked))
  t.notOk(alice.story.some((line) => line.startsWith('exit')))
})
