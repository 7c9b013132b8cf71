/**
 * Messages that crash or mislead C Zyre, sent to whole nodes on loopback by plain connections. They
 * are refused or ignored, and counted by reason, while alice and bob continue. W1 to W22 number
 * these weaknesses. W1, W3 to W6, W13 and the limits of W18 are in test/protocol/. Those of gossip
 * are in gossip.test.ts and test/interop/gossip.test.ts. The other numbers are about CURVE and
 * elections.
 */

import dns from 'node:dns'
import { once } from 'node:events'
import { connect, isIP } from 'node:net'
import t, { type Test } from 'tap'
import { decodeZre, encodeIdentity } from '../../protocol/zre/zre.ts'
import { createLyre, text } from '../../src/index.ts'
import { sendPastBurst } from '../support/bursts.ts'
import { eventually } from '../support/heard.ts'
import { dialAs } from '../support/link.ts'
import { memory } from '../support/memory.ts'
import { createNode, createNodes, freePort, type Node, portOf } from '../support/nodes.ts'
import { concat, digest, pattern } from '../support/octets.ts'
import { enter, Inbox, serve, tellHello, uuidOf } from '../support/stranger.ts'
import { fromHex, toHex } from '../support/vectors.ts'

/** An endpoint without a listener. */
const NOWHERE = 'tcp://127.0.0.1:9'

/** The events of a node about a peer, without its messages. */
function fate({ story }: Node, name: string): string[] {
  return story.filter((line) => line.split(' ')[1] === name && !/^(whisper|shout) /.test(line))
}

/** Both nodes can send to each other, and have never exited. */
async function undisturbed(t: Test, [alice, bob]: readonly [Node, Node]): Promise<void> {
  for (let round = 0; round < 3; round++) {
    t.equal(bob.lyre.whisper(alice.lyre.uuid, `still here ${round}`), 1)
    t.equal(text((await alice.next('whisper', 'bob')).content), `still here ${round}`)
    t.equal(alice.lyre.whisper(bob.lyre.uuid, `me too ${round}`), 1)
    t.equal(text((await bob.next('whisper', 'alice')).content), `me too ${round}`)
  }
  const contact = (lines: string[]) => lines.filter((line) => /^(enter|exit) /.test(line))
  t.same(
    [contact(fate(alice, 'bob')), contact(fate(bob, 'alice'))],
    [['enter bob'], ['enter alice']],
  )
}

function countersOf({ lyre }: Node): Readonly<Record<string, number>> {
  return lyre.diagnostics().counters
}

t.test('W2: a HELLO that ends after its endpoint is refused', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  const link = await dialAs(t, nodes[0].lyre.endpoint as string, { uuid: uuidOf(1) })
  const endpoint = Buffer.from(NOWHERE)
  link.send([concat(fromHex('aaa1 01 02 0001'), Uint8Array.of(endpoint.length), endpoint)])
  await link.gone
  t.equal(countersOf(nodes[0])['refused: zre.md 2.3'], 1)
  await undisturbed(t, nodes)
})

t.test('W2: an incomplete SHOUT ends only its sender', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  const [alice, bob] = nodes
  alice.lyre.join('CHAT')
  await bob.next('join', 'alice')
  for (const [index, header, rule] of [
    [1, 'aaa1 03 02 0002 05 4348', '2.3'],
    [2, 'aa', '2.3'],
    [3, '', '2.3'],
    [4, 'aaa2 03 02 0002 04 43484154', '2.2'],
  ] as const) {
    const before = countersOf(alice)[`refused: zre.md ${rule}`] ?? 0
    const { mailbox, name } = await enter(t, alice, { index })
    mailbox.send([fromHex(header), Buffer.from('its content')])
    t.match(await alice.next('exit', name), { cause: 'refused' })
    await mailbox.gone
    t.equal(countersOf(alice)[`refused: zre.md ${rule}`], before + 1, header)
    // In C Zyre an incomplete SHOUT swallows the next event.
    bob.lyre.shout('CHAT', ['whole', 'message'])
    t.equal(text((await alice.next('shout')).content), 'whole\nmessage')
  }
  await undisturbed(t, nodes)
})

t.test('W14: an application that never reads its events delays no peer', async (t) => {
  const limits = { eventsMax: 1_000 }
  const nodes = await createNodes(t, ['alice', 'bob'], { limits })
  const [alice] = nodes
  const unread = alice.lyre.events()
  const { mailbox, inbox, name } = await enter(t, alice, { index: 1 })
  // C Zyre blocks at 2,000 unread events: it answers no PING, and its own commands hang.
  for (let index = 0; index < 20_000; index++) mailbox.tell({ type: 'whisper', content: [] })
  mailbox.tell({ type: 'ping' })
  await inbox.heard.next(
    'the answer to a ping',
    (event) => event.type === 'message' && decodeZre(event.frames).type === 'ping-ok',
  )
  await undisturbed(t, nodes)
  t.same(fate(alice, name), [`enter ${name}`])
  await alice.lyre.stop()
  const read: string[] = []
  for await (const event of unread) {
    read.push(event.type === 'overrun' ? `${event.count} missed` : event.type)
  }
  t.match(read[1_000], /^19\d{3} missed$/, 'and the reader is told')
  t.same(read.slice(1_001, -1), ['whisper', 'whisper'], 'bob sent these before he could know')
})

t.test('W16: a node that restarts sends beacons again and is found', async (t) => {
  const beaconPort = await freePort()
  const nodes = await createNodes(t, ['alice', 'bob'], { beaconPort })
  const carol = createNode(t, { name: 'carol', beaconPort })
  const { lyre } = carol
  for (let round = 0; round < 3; round++) {
    await lyre.start()
    for (const node of nodes) await node.next('enter', 'carol')
    await eventually('it beacons on', () => Number(lyre.diagnostics().beacon?.sent) >= 3)
    await lyre.stop()
    for (const node of nodes) t.match(await node.next('exit', 'carol'), { cause: 'goodbye' })
  }
  // Only carol sends beacons, so only they can find it.
  await lyre.start()
  const dave = createNode(t, { name: 'dave', beaconPort, beaconIntervalMs: 60_000 })
  await dave.lyre.start()
  await Promise.all([dave.next('enter', 'carol'), carol.next('enter', 'dave')])
  await undisturbed(t, nodes)
})

t.test('W18: groups without members leave no data behind', async (t) => {
  // A node without listeners, so that all memory is its own.
  const lyre = createLyre({ interface: '127.0.0.1', beaconPort: await freePort() })
  t.teardown(() => lyre.stop({ lingerMs: 0 }))
  await lyre.start()
  const { mailbox, uuid } = await enter(t, { lyre }, { index: 1 })

  let leftCount = 0
  lyre.on('leave', () => void leftCount++)
  const round = async (count: number) => {
    const from = leftCount
    for (let index = from; index < from + count; index++) {
      const group = `${'g'.repeat(200)}${index}`
      mailbox.tell({ type: 'join', group, status: (2 * index + 1) & 0xff })
      mailbox.tell({ type: 'leave', group, status: (2 * index + 2) & 0xff })
    }
    await eventually('all were left', () => leftCount === from + count)
  }

  await round(2_048)
  const before = memory('heapUsed')
  for (let burst = 0; burst < 10; burst++) await round(2_048)
  const grown = memory('heapUsed') - before

  t.ok(grown < 2 * 2 ** 20, `${grown} octets for 20,480 groups`)
  t.same(lyre.peerGroups(), [])
  t.same(lyre.peer(uuid)?.groups, [])
})

t.test('W19: a peer that does not read gets whole messages in order', async (t) => {
  const limits = { queueBytesMax: 2 ** 20 }
  const nodes = await createNodes(t, ['alice', 'bob'], { limits })
  const [alice] = nodes
  const { uuid, name, inbox, inboxSocket } = await enter(t, alice, { index: 1 })

  inboxSocket.pause()
  await alice.next('evasive', name)
  const body = pattern(40_000)
  let sentCount = 0
  const send = () => alice.lyre.whisper(uuid, [String(sentCount), body, 'end'])
  while ((await sendPastBurst(send)) === 1) {
    // Sends in parts, so that the socket and the queue behind it are full at the end.
    if (++sentCount % 10 === 0) await new Promise((resolve) => setImmediate(resolve))
    if (sentCount % 100 === 0) await undisturbed(t, nodes)
  }

  t.match(await alice.next('exit', name), { cause: 'limit' })
  t.equal(countersOf(alice)['mailbox-overflow'], 1)

  inboxSocket.resume()
  await inbox.gone

  let count = 0
  for (const event of inbox.heard.items) {
    if (event.type !== 'message') continue
    const message = decodeZre(event.frames)
    if (message.type !== 'whisper') continue
    const [index, whole, end] = message.content as [Uint8Array, Uint8Array, Uint8Array]
    const wanted = [String(count++), digest(body), 'end']
    if (message.content.length !== 3) t.fail(`${message.content.length} frames`)
    const first = text(index)
    const last = text(end)
    if (String([first, digest(whole), last]) !== String(wanted)) t.fail(`message ${first}`)
  }

  t.ok(count > 0 && count < sentCount, `${count} of ${sentCount} arrived`)
  await undisturbed(t, nodes)
})

t.test('W20: a HELLO without a valid TCP endpoint is refused', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  const wrong = [
    'ipc:///tmp/socket',
    'inproc://node',
    'udp://127.0.0.1:9',
    'tcp://127.0.0.1:*',
    'tcp://127.0.0.1:0',
    'tcp://127.0.0.1:65536',
    'tcp://127.0.0.1:9;127.0.0.1:10',
    '',
  ]
  for (const endpoint of wrong) {
    const link = await dialAs(t, nodes[0].lyre.endpoint as string, { uuid: uuidOf(1) })
    tellHello(link, { endpoint })
    await link.gone
  }
  t.equal(countersOf(nodes[0])['hello-refused'], wrong.length)
  await undisturbed(t, nodes)
})

t.test('W20: a host name in a HELLO is not looked up', async (t) => {
  const lookups = t.capture(dns, 'lookup', dns.lookup)
  const nodes = await createNodes(t, ['alice', 'bob'])
  const [alice] = nodes
  for (const [index, host] of ['lyre.invalid', '*', 'localhost', '127.1', '0.0.0.0'].entries()) {
    const inbox = await Inbox.open(t)
    const uuid = uuidOf(index + 1)
    const link = await dialAs(t, alice.lyre.endpoint as string, { uuid })
    const name = `mallory${index}`
    tellHello(link, { endpoint: `tcp://${host}:${portOf(inbox.endpoint)}`, name })
    // The node uses the address of the connection.
    t.match(await alice.next('enter', name), { peer: { endpoint: inbox.endpoint } })
  }
  const names = lookups().map(({ args }) => args[0])
  t.same(
    names.filter((name) => isIP(name) === 0),
    [],
  )
  await undisturbed(t, nodes)
})

t.test('W20: the endpoint in a HELLO gets only our handshake', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  const [alice] = nodes
  const heard: Buffer[] = []
  let dialCount = 0
  const port = await serve(t, (socket) => {
    dialCount++
    socket.on('data', (bytes) => void heard.push(bytes))
  })
  const link = await dialAs(t, alice.lyre.endpoint as string, { uuid: uuidOf(1) })
  tellHello(link, { endpoint: `tcp://127.0.0.1:${port}` })
  await eventually('it was dialled', () => Buffer.concat(heard).length >= 64)
  link.tell({ type: 'join', group: 'CHAT', status: 1 })
  t.equal(alice.lyre.whisper(uuidOf(1), 'secret'), 0)
  await undisturbed(t, nodes)
  t.equal(Buffer.concat(heard).length, 64 * dialCount, 'a greeting each time, and nothing else')
  t.same(fate(alice, 'mallory'), [])
})

t.test('W21: a quiet peer is evasive in time, even under load', async (t) => {
  const timeouts = { evasiveTimeoutMs: 1_000, silentTimeoutMs: 1_500, expiredTimeoutMs: 60_000 }
  const nodes = await createNodes(t, ['alice', 'bob'], timeouts)
  const [alice] = nodes
  const indexes = Array.from({ length: 30 }, (_, index) => index + 1)
  const talkers = await Promise.all(indexes.map((index) => enter(t, alice, { index })))
  const quiet = await enter(t, alice, { index: 99 })

  let slowestMs = 0
  let over = false
  let sentCount = 0
  // The event loop is never idle, so code that waits for an idle moment would wait for ever.
  const loading = (async () => {
    for (let from = performance.now(); !over; ) {
      for (const { mailbox } of talkers) {
        for (let index = 0; index < 20; index++) mailbox.tell({ type: 'whisper', content: [] })
      }
      sentCount += 20 * talkers.length
      await new Promise((resolve) => setImmediate(resolve))
      slowestMs = Math.max(slowestMs, performance.now() - from)
      from = performance.now()
    }
  })()

  const quietMs: number[] = []
  alice.lyre.on('evasive', ({ peer }) => {
    const { peers } = alice.lyre.diagnostics()
    if (peer.name !== quiet.name) return
    quietMs.push(...peers.filter(({ uuid }) => uuid === quiet.uuid).map((it) => it.heardMsAgo))
  })

  await alice.next('evasive', quiet.name)
  await alice.next('silent', quiet.name)
  over = true
  await loading

  // The event comes one sweep later at most, plus the slowest turn of this process.
  const [ms = Number.POSITIVE_INFINITY] = quietMs
  const lateMs = ms - timeouts.evasiveTimeoutMs
  t.ok(lateMs >= 0 && lateMs <= 1_000 + 2 * slowestMs, `${lateMs} ms late, turn ${slowestMs} ms`)
  t.comment(`${sentCount} messages; ${lateMs} ms late`)
  t.same(
    alice.story.filter((line) => line.startsWith('exit')),
    [],
  )
})

/** A plain connection to an inbox after READY. Later frames are given in hexadecimal digits. */
async function greeted(t: Test, { lyre }: Node) {
  const socket = connect({ host: '127.0.0.1', port: portOf(lyre.endpoint) })
  t.teardown(() => socket.destroy())
  let octets: Uint8Array = new Uint8Array(0)
  socket.on('data', (bytes) => {
    octets = Buffer.concat([octets, bytes])
  })
  socket.on('error', () => {})
  const gone = once(socket, 'close')
  socket.write(
    fromHex(`ff0000000000000000 7f 03 01 4e554c4c${'00'.repeat(16)} 00 ${'00'.repeat(31)}`),
  )
  const type = Buffer.from('DEALER')
  const identity = encodeIdentity(uuidOf(1))
  const ready = concat(
    fromHex('05 5245414459 0b 536f636b65742d54797065 00000006'),
    type,
    fromHex('08 4964656e74697479 00000011'),
    identity,
  )
  socket.write(concat(Uint8Array.of(4, ready.length), ready))
  const frames = () => framesOf(octets.subarray(64))
  await eventually('its READY', () => frames().length === 1)
  return { socket, gone, frames: () => frames().slice(1) }
}

/** Complete frames of less than 256 bytes. */
function framesOf(octets: Uint8Array): string[] {
  const frames: string[] = []
  for (let start = 0; start + 1 < octets.length; ) {
    const end = start + 2 + (octets[start + 1] as number)
    if (end > octets.length) break
    frames.push(toHex(octets.subarray(start, end)))
    start = end
  }
  return frames
}

/** A PING of ZMTP, with a TTL of 0 by default. */
function pingOf(context: Uint8Array, ttl: Uint8Array = Uint8Array.of(0, 0)): Uint8Array {
  const body = concat(fromHex('04 50494e47'), ttl, context)
  const size = body.length
  return concat(
    size > 255
      ? fromHex(`06 000000000000 ${size.toString(16).padStart(4, '0')}`)
      : Uint8Array.of(4, size),
    body,
  )
}

t.test('W22: a PONG contains only data of its PING', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  const { socket, frames } = await greeted(t, nodes[0])
  const wanted: string[] = []
  for (const size of [0, 1, 2, 15, 16, 17, 100, 255, 1_000, 0]) {
    const context = pattern(size).map((octet) => octet ^ 0xa5)
    socket.write(pingOf(context))
    const pong = concat(fromHex('04 504f4e47'), context.subarray(0, 16))
    wanted.push(toHex(concat(Uint8Array.of(4, pong.length), pong)))
    await eventually('its PONG', () => frames().length === wanted.length)
  }
  t.same(frames(), wanted)
  await undisturbed(t, nodes)
})

t.test('W22: a PING without a complete TTL closes its connection', async (t) => {
  const nodes = await createNodes(t, ['alice', 'bob'])
  for (const ttl of ['', '00', '01']) {
    const { socket, gone, frames } = await greeted(t, nodes[0])
    socket.write(pingOf(new Uint8Array(0), fromHex(ttl)))
    await gone
    t.notMatch(String(frames()), '504f4e47')
  }
  t.equal(countersOf(nodes[0])['refused: zmtp.md 5.2'], 3)
  await undisturbed(t, nodes)
})
