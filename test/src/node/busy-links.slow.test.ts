// Whole nodes on a narrow simulated link: each kind of bulk beside each kind of small traffic.

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { offers, publish } from '../../../src/libraries/files/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { skipDigest } from '../../support/digest.ts'

/** 2 Mbit/s. */
const BANDWIDTH_BYTES = 250_000
const PICTURE_BYTES = 50_000
/** The time for a new connection, and for the queue that was on its way before a dropout. */
const RECOVERY_MS = 10_000
const picture = () => new Uint8Array(PICTURE_BYTES)

async function site(t, { count = 2, optionsOf = () => ({}), ...options } = {}) {
  skipDigest(t)
  const simulation = new Simulation({ seed: 2, ...options })
  t.teardown(() => simulation.stop())
  const names = ['ada', 'bob', 'eve'].slice(0, count)
  const nodes = names.map((name) => simulation.createLyre({ name, ...optionsOf(name) }))
  const warnings = []
  for (const node of nodes) {
    node.join(node.name)
    node.on('warning', ({ code }) => warnings.push(code))
    node.on('exit', ({ cause }) => cause === 'limit' && warnings.push('exit'))
    await node.start()
  }
  await simulation.run(3_000)
  return { simulation, nodes, warnings }
}

async function sendInLoop(from, group, bytes = PICTURE_BYTES, options = {}) {
  const receivers = { group, ...options }
  while (from.state === 'started' && from.shout(group, new Uint8Array(bytes)) > 0) {
    if (from.congested(receivers)) await from.drained(receivers).catch(() => {})
  }
}

function shoutOften(from, to) {
  from.every(100, () => void from.shout(to.name, picture()))
}

/** Each starts to send more than the link carries. `policy` is that of its group. */
const BULK = {
  'the loop of the guide': {
    isOfProgram: true,
    start: (from, to) => void sendInLoop(from, to.name),
  },
  'pictures that are skipped': {
    isOfProgram: true,
    start: (from, { name: group }) => {
      from.every(100, () => void (from.congested({ group }) || from.shout(group, picture())))
    },
  },
  'keep-latest': { policy: 'keep-latest', start: shoutOften, delayMs: 600 },
  // Its queue is half of `queueBytesMax`, and what the sockets hold.
  'drop-oldest': { policy: 'drop-oldest', isOfProgram: true, start: shoutOften, delayMs: 7_000 },
  'large values': {
    start: (from) =>
      void from.every(100, () => from.set('picture', from.randomBytes(PICTURE_BYTES))),
  },
  'large calls': {
    start: (from, to) => {
      const service = defineService(`store-${to.name}`)
      serve(to, service, { put: () => true })
      const store = use(from, service)
      from.every(100, () => void store.put(picture()).catch(() => {}))
    },
  },
  'a stream of answers': {
    // The receipts of its window wait behind the answers of the other side.
    shareMin: 0.6,
    start: (from, to) => {
      const service = defineService(`film-${from.name}`)
      serve(from, service, {
        async *play() {
          for (;;) yield picture()
        },
      })
      const watch = async () => {
        for await (const _ of await use(to, service).play());
      }
      watch().catch(() => {})
    },
  },
  'a feed': {
    start: async (from, to) => {
      const name = `pictures-${from.name}`
      const [writer, reader] = await Promise.all([openFeed(from, name), openFeed(to, name)])
      reader.read(() => {}).catch(() => {})
      from.every(100, () => void writer.append(from.randomBytes(PICTURE_BYTES)).catch(() => {}))
    },
  },
  'a file': {
    start: async (from, to) => {
      await from.disk.writeFile('/film', from.randomBytes(20_000_000))
      offers(to, to.name, (offer) => offer.fetch({ to: '/in' }).catch(() => {}))
      await publish(from, to.name, ['/film'])
    },
  },
}

/** Each returns a function that sends the time, which `arrive` gets at the other end. */
const SMALL = {
  commands: (from, to, arrive) => {
    to.on(
      'whisper',
      ({ content }) => content.length === 1 && arrive(Number(Buffer.from(content[0]))),
    )
    return (now) => from.whisper(to.uuid, String(now))
  },
  'a program that skips': (from, to, arrive) => {
    to.on(
      'whisper',
      ({ content }) => content.length === 2 && arrive(Number(Buffer.from(content[0]))),
    )
    return (now) => from.congested({ peer: to.uuid }) || from.whisper(to.uuid, [String(now), ''])
  },
  positions: (from, to, arrive) => {
    to.join(`${to.name}/position`)
    to.on(
      'shout',
      ({ group, content }) => group !== to.name && arrive(Number(Buffer.from(content[0]))),
    )
    return (now) => from.shout(`${to.name}/position`, String(now))
  },
  values: (from, to, arrive) => {
    to.on('value', ({ key, value }) => key === 'tick' && value && arrive(value))
    return (now) => from.set('tick', now)
  },
  calls: (from, to, arrive) => {
    const service = defineService(`motor-${to.name}`)
    serve(to, service, { stop: (at) => arrive(at) })
    const motor = use(from, service, { timeoutMs: 30_000 })
    return (now) => motor.stop(now).catch(() => {})
  },
  answers: (from, to, arrive) => {
    const service = defineService(`clock-${from.name}`)
    let time = 0
    serve(from, service, { read: () => time })
    const clock = use(to, service, { timeoutMs: 30_000 })
    return (now) => {
      time = now
      clock.read().then(arrive, () => {})
    }
  },
  'changes of a map': async (from, to, arrive) => {
    const name = `settings-${from.name}`
    const [own, theirs] = await Promise.all([openMap(from, name), openMap(to, name)])
    theirs.watch('tick', ({ value }) => arrive(value))
    return (now) => own.set('tick', now).catch(() => {})
  },
  'entries of a feed': async (from, to, arrive) => {
    const name = `events-${from.name}`
    const [writer, reader] = await Promise.all([openFeed(from, name), openFeed(to, name)])
    reader.read(({ value }) => void arrive(value)).catch(() => {})
    return (now) => writer.append(now).catch(() => {})
  },
}

/**
 * Starts all small traffic in one direction.
 * @returns a function that lists, for each kind, the age of the newest message that has arrived.
 */
async function startSmall(simulation, from, to) {
  const newest = new Map()
  for (const [kind, start] of Object.entries(SMALL)) {
    newest.set(kind, 0)
    const arrive = (sentAt) => void newest.set(kind, Math.max(newest.get(kind), sentAt))
    const send = await simulation.runUntil(Promise.resolve(start(from, to, arrive)))
    from.every(250, () => void send(simulation.now))
  }
  return () => [...newest].map(([kind, sentAt]) => [kind, simulation.now - sentAt])
}

for (const [
  bulk,
  { start, policy, isOfProgram, delayMs = 1_200, shareMin = 0.85 },
] of Object.entries(BULK)) {
  for (const isBothWays of [false, true]) {
    t.test(
      `small traffic stays fresh beside ${bulk}${isBothWays ? ', both ways' : ''}`,
      async (t) => {
        const overflow = { 'ada/position': 'keep-latest', 'bob/position': 'keep-latest' }
        if (policy) Object.assign(overflow, { ada: policy, bob: policy })
        const limits = policy === 'drop-oldest' ? { queueBytesMax: 1_000_000 } : {}
        const { simulation, nodes, warnings } = await site(t, {
          links: { bandwidthBytes: BANDWIDTH_BYTES },
          optionsOf: (name) => ({ overflow, limits, state: `/${name}` }),
        })
        const ways = isBothWays ? [nodes, nodes.toReversed()] : [nodes]
        const watches = []
        for (const [from, to] of ways) watches.push(await startSmall(simulation, from, to))
        await simulation.runUntil(Promise.all(ways.map(([from, to]) => start(from, to))))
        await simulation.run(25_000)

        const receivedBytes = () => ways.map(([, to]) => bytesReceivedBy(to))
        const before = receivedBytes()
        const oldest = new Map()
        for (let step = 0; step < 150; step++) {
          await simulation.run(100)
          for (const [kind, ageMs] of watches.flatMap((ages) => ages()))
            oldest.set(kind, Math.max(oldest.get(kind) ?? 0, Math.round(ageMs)))
        }

        // A message may wait for its turn, for a question, and then in the queue itself.
        const ageMsMax = 250 + (isBothWays ? 3 : 2) * delayMs
        if (isOfProgram) oldest.delete('a program that skips')
        for (const [kind, ageMs] of oldest) t.ok(ageMs <= ageMsMax, `${kind}: ${ageMs} ms`)
        for (const [index, bytes] of receivedBytes().entries()) {
          const share = (bytes - before[index]) / (15 * BANDWIDTH_BYTES)
          t.ok(share > shareMin, `the link is full: ${share.toFixed(2)}`)
        }
        t.notOk(warnings.includes('exit'))
        if (policy !== 'drop-oldest') t.notOk(warnings.includes('queue-long'))
      },
    )
  }
}

for (const [bulk, { start, policy, isOfProgram, delayMs = 1_200 }] of Object.entries(BULK)) {
  for (const dropoutMs of [2_000, 8_000, 20_000]) {
    t.test(`small traffic beside ${bulk} recovers from a dropout of ${dropoutMs} ms`, async (t) => {
      const overflow = { 'bob/position': 'keep-latest', ...(policy && { bob: policy }) }
      const limits = policy === 'drop-oldest' ? { queueBytesMax: 1_000_000 } : {}
      const { simulation, nodes, warnings } = await site(t, {
        links: { bandwidthBytes: BANDWIDTH_BYTES },
        optionsOf: (name) => ({ overflow, limits, state: `/${name}` }),
      })
      const [ada, bob] = nodes
      const agesOf = await startSmall(simulation, ada, bob)
      await simulation.runUntil(Promise.resolve(start(ada, bob)))
      await simulation.run(15_000)

      const heal = simulation.partition([[ada], [bob]])
      await simulation.run(dropoutMs)
      heal()
      await simulation.run(RECOVERY_MS)

      for (const [kind, ageMs] of agesOf()) {
        if (isOfProgram && kind === 'a program that skips') continue
        t.ok(ageMs <= 250 + 2 * delayMs, `${kind}: ${Math.round(ageMs)} ms`)
      }
      t.equal(ada.diagnostics().messages.lost, 0)
      t.notOk(warnings.includes('exit'))
      if (policy !== 'drop-oldest') t.notOk(warnings.includes('queue-long'))
    })
  }
}

function bytesReceivedBy(node) {
  const { samples } = node.metrics().lyre_message_bytes_total
  const received = samples.filter(({ labels }) => labels.direction === 'in')
  return received.reduce((sum, { value }) => sum + value, 0)
}

/** Runs the loop of the guide, and returns the Mbit/s that arrive once it has settled. */
async function rateOfLoop(t, { powerSaveMs, ...options }) {
  const { simulation, nodes } = await site(t, options)
  const [ada, bob] = nodes
  if (powerSaveMs) simulation.setMachine(bob, { powerSaveMs })
  void sendInLoop(ada, 'bob', 20_000)
  await simulation.run(15_000)
  const before = bytesReceivedBy(bob)
  await simulation.run(30_000)
  return (bytesReceivedBy(bob) - before) / 125 / 30_000
}

t.test('a loop fills a link with a long round trip', async (t) => {
  const links = { bandwidthBytes: 625_000, latencyMs: 100 }
  t.ok((await rateOfLoop(t, { links })) > 0.95 * 5)
})

t.test(
  'a loop to a sleeping station sends what TCP allows: 64 KiB each time it wakes',
  async (t) => {
    t.ok((await rateOfLoop(t, { wifi: 'n', powerSaveMs: 200 })) > 0.9 * 2.62)
  },
)

t.test('two loops over one shared connection both keep sending', async (t) => {
  const { simulation, nodes } = await site(t, {
    links: { bandwidthBytes: 625_000 },
    optionsOf: (name) => (name === 'bob' ? { advertise: 'tcp://10.0.0.99:1234' } : {}),
  })
  await simulation.run(5_000)
  const [ada, bob] = nodes
  void sendInLoop(ada, 'bob')
  void sendInLoop(bob, 'ada')
  await simulation.run(60_000)
  for (const node of nodes) t.ok(bytesReceivedBy(node) > 0.8 * 60 * 625_000)
})

t.test('a member that loses its power does not hold up a stream to another', async (t) => {
  const { simulation, nodes } = await site(t, { count: 3 })
  const [ada, bob, eve] = nodes
  const group = 'ALL'
  for (const member of [bob, eve]) member.join(group)
  let waitCount = 0
  await simulation.run(100)
  ada.every(100, () => {
    ada.shout(group, new Uint8Array(20_000))
    if (ada.congested({ group })) waitCount++
  })
  await simulation.run(3_000)
  simulation.crash(eve)
  await simulation.run(10_000)
  t.equal(waitCount, 0)
})

/** A loop sends to two members at 20 Mbit/s each, and one of them drops out for 20 s. */
async function loopThroughDropout(t, options) {
  const { simulation, nodes } = await site(t, { count: 3, links: { bandwidthBytes: 2_500_000 } })
  const [ada, bob, eve] = nodes
  const arrivals = []
  for (const member of [bob, eve]) member.join('ALL')
  bob.on('shout', () => arrivals.push(simulation.now))
  await simulation.run(100)
  void sendInLoop(ada, 'ALL', PICTURE_BYTES, options)
  await simulation.run(2_000)

  const heal = simulation.partition([[eve]])
  const cutAt = simulation.now
  await simulation.run(20_000)
  heal()
  await simulation.run(5_000)
  const resumedMs = arrivals.find((at) => at > cutAt + 1_000) - cutAt
  return { resumedMs, problems: ada.problems(), lost: ada.diagnostics().messages.lost }
}

t.test(
  'a loop with everyMember waits for a member that drops out, and loses nothing',
  async (t) => {
    const { resumedMs, problems, lost } = await loopThroughDropout(t, { everyMember: true })
    t.strictSame([resumedMs > 20_000, problems, lost], [true, [], 0])
  },
)

t.test('a loop goes on while the queue of such a member has room, and loses nothing', async (t) => {
  const { resumedMs, problems, lost } = await loopThroughDropout(t, {})
  t.ok(resumedMs < 1_700, `it goes on after ${resumedMs} ms`)
  t.strictSame([problems, lost], [[], 0])
})

t.test('a program is not blamed for the backlog of an outage', async (t) => {
  const links = { bandwidthBytes: BANDWIDTH_BYTES }
  const { simulation, nodes, warnings } = await site(t, { links })
  const [ada, bob] = nodes
  ada.every(100, () => void ada.shout('bob', new Uint8Array(23_000)))
  await simulation.run(10_000)
  const heal = simulation.partition([[ada], [bob]])
  await simulation.run(20_000)
  heal()
  await simulation.run(60_000)
  t.strictSame([ada.congested(), warnings], [true, []])
})

t.test('commands behind one large message get the advice to split it', async (t) => {
  const { simulation, nodes } = await site(t, { links: { bandwidthBytes: BANDWIDTH_BYTES } })
  const [ada, bob] = nodes
  const texts = []
  ada.on('warning', ({ code, text }) => texts.push(`${code}: ${text}`))
  ada.whisper(bob.uuid, new Uint8Array(5_000_000))
  ada.every(250, () => void ada.whisper(bob.uuid, 'stop'))
  await simulation.run(30_000)
  t.match(texts.join(), /^queue-long: .* behind one message of 5 MB\. Split .*lyre\/files$/)
})

t.test('only a simulated link with a bandwidth bounds the first burst', async (t) => {
  const { simulation, nodes } = await site(t)
  const [ada, bob] = nodes
  ada.shout('bob', new Uint8Array(800_000))
  t.equal(ada.congested({ group: 'bob' }), false)
  simulation.setLink(ada, bob, { bandwidthBytes: BANDWIDTH_BYTES })
  t.equal(ada.congested({ group: 'bob' }), true)
})

t.test('a first burst does not wait', async (t) => {
  const { nodes } = await site(t, { links: { bandwidthBytes: BANDWIDTH_BYTES } })
  for (let count = 0; count < 5; count++) nodes[0].shout('bob', new Uint8Array(100_000))
  t.equal(nodes[0].congested({ group: 'bob' }), false)
})

t.test('the last picture arrives after a stop, and a fast member gets them all', async (t) => {
  const { simulation, nodes } = await site(t, {
    count: 3,
    optionsOf: () => ({ overflow: { ALL: 'keep-latest' } }),
  })
  const [ada, bob, eve] = nodes
  simulation.setLink(ada, eve, { bandwidthBytes: BANDWIDTH_BYTES })
  const [fast, slow] = [bob, eve].map((member) => {
    const numbers = []
    member.on('shout', ({ content }) => numbers.push(content[0][0])).join('ALL')
    return numbers
  })
  for (let number = 0; number < 100; number++) {
    await simulation.run(33)
    ada.shout('ALL', picture().fill(number))
  }
  await simulation.runUntil(ada.stop())
  t.strictSame([fast.length, slow.length < 25, slow.at(-1)], [100, true, 99])
})

t.test('a program that floods a link is warned once', async (t) => {
  const { simulation, nodes } = await site(t, { links: { bandwidthBytes: BANDWIDTH_BYTES } })
  const [ada, bob] = nodes
  const texts = []
  ada.on('warning', ({ code, text }) => texts.push(`${code}: ${text}`))
  shoutOften(ada, bob)
  await simulation.run(40_000)
  t.equal(texts.length, 1)
  t.match(texts[0], /^queue-long: messages to bob wait about 1\d s.*drained\(\).*keep-latest/)
})
