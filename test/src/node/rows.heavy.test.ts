/** Rows change nothing that a program or a peer can see (docs/adr/0007). */

import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { Harmony } from '../../../protocol/peers/harmony.ts'
import { Mailbox } from '../../../protocol/peers/peer/mailbox.ts'
import { OpenRow } from '../../../protocol/peers/sending/open-row.ts'
import { Simulation } from '../../../sim/simulation.ts'
import { Random } from '../../../sim/world/random.ts'
import { TcpSocket } from '../../../sim/world/tcp-connections.ts'
import { chooseSeeds, playSeeds } from '../../support/seeds.ts'

const GROUPS = ['A', 'B', 'long/'.repeat(50)]
const SIZES = [0, 1, 20, 100, 255, 256, 2_048, 2_049, 5_000]

/** What happens in one run, as lines. */
class Story {
  lines = []
  #hash = createHash('sha256')
  #count = 0

  constructor(simulation) {
    this.simulation = simulation
  }

  /** Many details share one line. */
  note(...parts) {
    for (const part of [this.simulation.now, ...parts])
      this.#hash.update(part instanceof Uint8Array ? part : String(part))
    if (++this.#count % 1_000 === 0) this.tell('details')
  }

  tell(...parts) {
    const digest = this.#hash.copy().digest('hex')
    this.lines.push(`${this.simulation.now} ${digest} ${JSON.stringify(parts)}`)
  }
}

function drawContent(random, bytes) {
  const kind = random.below(20)
  if (kind === 0) return '~tilde'
  if (kind === 1) return [random.bytes(bytes), 'second']
  if (kind === 2) return []
  return kind < 8 ? 'ä'.repeat(bytes >> 1) : random.bytes(bytes)
}

/** A listener that now and then does what could disturb a row. */
function listen(lyre, random, story) {
  const handle = ({ type, peer, group, content }) => {
    story.note(lyre.name, type, peer.name, group, ...content)
    const kind = random.below(3_000)
    if (kind === 0) lyre.leave('A')
    else if (kind < 4) lyre.join('A')
    else if (kind < 10) for (let count = 0; count < 9; count++) lyre.whisper(peer, 'answer')
    else if (kind < 12) story.tell(lyre.diagnostics().messages)
    else if (kind < 15) throw new Error('a listener has failed')
    else if (kind === 15 && random.chance(0.1)) void lyre.stop({ lingerMs: 200 })
  }
  lyre.on('whisper', handle).on('shout', handle)
  lyre.on('exit', ({ peer, cause, lost }) => story.tell(lyre.name, peer.name, cause, lost))
  lyre.on('warning', ({ code }) => story.tell(lyre.name, code))
}

async function readSlowly(lyre, story) {
  for await (const event of lyre.events()) {
    story.note(event.type, ...(event.content ?? []))
    if (event.content?.[0]?.length === 255) await story.simulation.sleep(1)
  }
}

async function send(lyre, others, random, story) {
  for (let round = 0; round < 12; round++) {
    const to = random.chance(0.5)
      ? { peer: random.pick(others).uuid }
      : { group: random.pick(GROUPS) }
    const usualBytes = random.pick(SIZES)
    for (let count = random.pick([3, 10, 100, 1_500]); count > 0; count--) {
      const content = drawContent(random, random.chance(0.05) ? random.pick(SIZES) : usualBytes)
      story.note(to.peer ? lyre.whisper(to.peer, content) : lyre.shout(to.group, content))
      // The program fills its buffer again.
      if (content instanceof Uint8Array) content.fill(0)

      if (random.chance(0.002)) story.tell(lyre.diagnostics().messages)
      if (random.chance(0.002)) lyre.set('round', round)
      const asked = random.chance(0.9) ? to : {}
      const isCongested = lyre.congested(asked)
      story.note(isCongested)
      if (isCongested) await lyre.drained(asked)
    }
    await story.simulation.sleep(random.pick([0, 1, 300]))
  }
}

async function play(seed, wire = undefined) {
  const random = new Random(seed)
  const links = random.pick([{}, { bandwidthBytes: 250_000 }, { bandwidthBytes: 10_000_000 }])
  const simulation = new Simulation({ seed, links })
  const story = new Story(simulation)
  const nodes = ['ada', 'bob', 'eve'].map((name) => simulation.createLyre({ name, wire }))
  for (const lyre of nodes) {
    for (const group of GROUPS) lyre.join(group)
    listen(lyre, random.fork(`listener ${lyre.name}`), story)
  }
  void readSlowly(nodes[2], story)
  await Promise.all([...nodes.map((lyre) => lyre.start()), simulation.run(3_000)])

  const { write } = TcpSocket.prototype
  const restore = replace(TcpSocket.prototype, 'write', {
    // The simulator would make a packet of each part, while a kernel joins them.
    value(...parts) {
      const bytes = new Uint8Array(Buffer.concat(parts))
      story.note('write', bytes)
      return write.call(this, bytes)
    },
  })
  for (const lyre of nodes.slice(0, 2)) {
    const others = nodes.filter((other) => other !== lyre)
    void send(lyre, others, random.fork(`sender ${lyre.name}`), story)
  }
  for (let step = 0; step < 40; step++) {
    const [from, to] = random.shuffle(nodes)
    if (random.chance(0.2)) simulation.reset(from, to, { afterBytes: random.below(50_000) })
    await runOn(simulation, 400, story)
  }
  restore()

  for (const lyre of nodes) story.tell(lyre.diagnostics().messages, trafficOf(lyre))
  story.tell(simulation.digest())
  await simulation.stop().catch(() => {})
  return story.lines
}

/** run() rejects with the error of a listener. */
async function runOn(simulation, ms, story) {
  const endAt = simulation.now + ms
  do await simulation.run(endAt - simulation.now).catch(({ message }) => story.tell(message))
  while (simulation.now < endAt - 0.001)
}

function trafficOf(lyre) {
  return Object.entries(lyre.metrics()).filter(([name]) => /^lyre_(messages|bytes)/.test(name))
}

/** @returns a function that undoes it. Unlike t.intercept(), it keeps no record of the calls. */
function replace(prototype, name, descriptor) {
  const original = Object.getOwnPropertyDescriptor(prototype, name)
  Object.defineProperty(prototype, name, descriptor)
  return () => void Object.defineProperty(prototype, name, original)
}

/** Counts the calls of a method. */
function countCalls(t, prototype, name) {
  const original = prototype[name]
  const calls = { count: 0 }
  const restore = replace(prototype, name, {
    value(...args) {
      calls.count++
      return original.apply(this, args)
    },
  })
  t.teardown(restore)
  return calls
}

async function playWithoutRows(seed, wire) {
  const stubs = [
    replace(OpenRow.prototype, 'handleSent', { value() {} }),
    replace(Harmony.prototype, 'expectsNext', { get: () => false }),
  ]
  const lines = await play(seed, wire)
  for (const restore of stubs) restore()
  return lines
}

t.test('a random mix gives the same bytes and events with and without rows', async (t) => {
  const calls = [
    countCalls(t, Mailbox.prototype, 'pushRow'),
    countCalls(t, Harmony.prototype, 'handleNext'),
  ]
  await playSeeds(t, chooseSeeds(6), async (seed) => {
    const without = await playWithoutRows(seed)
    if (calls.some(({ count }) => count > 0)) return 'rows were not turned off'
    const lines = await play(seed)
    if (calls.some(({ count }) => count === 0)) return 'no row was used'
    for (const one of calls) one.count = 0

    const index = lines.findIndex((line, at) => line !== without[at])
    return index < 0 && lines.length === without.length ? [] : [lines[index], without[index]]
  })
})

t.test('the option wire shows each message of a row, and changes no run', async (t) => {
  const without = {}
  const shown = {}
  // The recipients of a row get it one after the other, so only each connection keeps its order.
  const wireOf = (lists) => (event) => {
    const key = `${event.node} ${event.connection}`
    lists[key] ??= []
    lists[key].push(structuredClone(event))
  }
  await playWithoutRows(1, wireOf(without))
  t.strictSame(await play(1, wireOf(shown)), await play(1))
  t.ok(Object.values(shown).flat().length > 1_000)
  t.ok(isDeepStrictEqual(shown, without))
})
