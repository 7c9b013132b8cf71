/** The rights `call` and `serve`, between simulated nodes. */

import t from 'tap'
import {
  all,
  callContext,
  defineService,
  serve,
  servers,
  use,
} from '../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { household } from '../../../support/rights.ts'

const lock = defineService('lock', { hold: { idempotent: true }, turn: { oneAtATime: true } })
const RULES = ['door serve lock', 'panel call lock.*']

/** @returns what its handlers do. */
function serveLock(lyre, definition = lock): string[] {
  const story: string[] = []
  const hang = (method) => {
    story.push(method)
    const { signal } = callContext()
    return new Promise((resolve) =>
      signal.addEventListener('abort', () => resolve(story.push(`${method} aborted`))),
    )
  }
  serve(lyre, definition, {
    open: () => story.push('open') && `${lyre.name} for ${callContext().peer.device?.name}`,
    hold: () => hang('hold'),
    turn: () => hang('turn'),
    async *watch() {
      yield await hang('watch')
    },
  })
  return story
}

const first = (stream) => stream[Symbol.asyncIterator]().next()

t.test('a call without the right reaches no validator', async (t) => {
  const { node, outcome, change } = await household(t, ['door', 'panel', 'reader'], RULES)
  const door = await node('door')
  const panel = await node('panel')
  const reader = await node('reader')
  const validate = (value) => story.push('validate') && { value }
  const story = serveLock(
    door,
    defineService('lock', { open: { arguments: { '~standard': { validate } } } }),
  )
  t.match(
    await outcome(use(reader, lock).open()),
    /^forbidden: .*reader may not call lock.open.*lyre allow reader call lock.open$/,
  )
  t.same(story, [])
  t.equal(await outcome(use(panel, lock).open()), 'door for panel')
  t.same([door.refusals.length, reader.refusals, panel.refusals], [1, door.refusals, []])
  await change('reader call lock.open')
  t.equal(await outcome(use(reader, lock).open()), 'door for reader')
})

t.test('a caller leaves out a server without the right', async (t) => {
  const { node, outcome, until, change } = await household(t, ['door', 'panel', 'reader'], RULES)
  const panel = await node('panel')
  const reader = await node('reader')
  const stolen = serveLock(reader)
  const missing = /^unserved: .*reader may not serve lock.*lyre allow reader serve lock$/
  t.match(await outcome(use(panel, lock).open()), missing)
  t.match(await outcome(use(panel, lock, { peer: 'reader' }).open()), missing)
  t.match(await outcome(first(all(panel, lock).open())), missing)
  t.match(reader.refusals, wholeList([/reader may not serve lock/]))
  serveLock(await node('door'))
  const replies = await until(Promise.all([use(panel, lock).open(), use(panel, lock).open()]))
  t.same([replies, stolen, servers(panel).length], [['door for panel', 'door for panel'], [], 1])
  const waiting = use(panel, lock, { peer: 'reader' }).open()
  await change('reader serve lock')
  t.equal(await outcome(waiting), 'reader for panel')
})

t.test('a stable id that two devices claim names no server', async (t) => {
  const { simulation, node, outcome } = await household(
    t,
    ['door', 'gate', 'panel'],
    [...RULES, 'gate serve lock'],
  )
  const panel = await node('panel')
  const claim = async (machine) => {
    const lyre = (await node(machine)).createSibling({ name: machine, identity: 'front' })
    serveLock(lyre)
    await lyre.start()
    await simulation.run(1_000)
    return outcome(use(panel, lock, { peer: lyre.stableId }).open())
  }
  t.equal(await claim('door'), 'door for panel')
  t.match(await claim('gate'), /^unserved/)
})

t.test('open calls end with their rule, or their device', async (t) => {
  const { simulation, node, outcome, change, revoke } = await household(t, ['door', 'panel'], RULES)
  const door = await node('door')
  const panel = await node('panel')
  const story = serveLock(door)
  const remote = use(panel, lock)
  const ends = [remote.turn(), remote.turn(), first(remote.watch())].map((call) =>
    call.catch(({ code }) => code),
  )
  await simulation.run(500)
  await change('-panel call lock.*')
  t.same(await outcome(Promise.all(ends)), ['forbidden', 'forbidden', 'forbidden'])
  t.same(story.splice(0), ['turn', 'watch', 'turn aborted', 'watch aborted'])
  await change('panel call lock.*')
  remote.hold().catch(() => {})
  await simulation.run(500)
  await revoke('panel')
  t.same(story, ['hold', 'hold aborted'])
})

t.test('calls leave a server that loses its right', async (t) => {
  const { simulation, node, outcome, change } = await household(
    t,
    ['door', 'gate', 'panel'],
    [...RULES, 'gate serve lock'],
  )
  const door = await node('door')
  const panel = await node('panel')
  serveLock(door)
  const [turn] = [use(panel, lock).turn(), use(panel, lock).hold()].map((call) =>
    call.catch(({ code, message }) => `${code}: ${message}`),
  )
  await simulation.run(500)
  const story = serveLock(await node('gate'))
  await change('-door serve lock')
  t.match(await outcome(turn), /^forbidden: .*door may not serve lock/)
  t.same(story, ['hold'])
})

t.test('a node checks its own rights for a peer without a list', async (t) => {
  const rules = ['key-only join', 'key-only serve lock', 'key-only call lock.*']
  const { network, node, outcome } = await household(t, ['reader'], rules)
  network.giveKey('old')
  const old = await node('old')
  const reader = await node('reader')
  const stories = [serveLock(old), serveLock(reader)]
  t.match(await outcome(use(reader, lock).open()), /^forbidden: .*reader may not call/)
  t.match(await outcome(use(old, lock).open()), /^forbidden: .*reader may not serve/)
  t.same(stories, [[], []])
})

t.test('until the list is enforced, both sides only warn of calls', async (t) => {
  const { node, outcome } = await household(t, ['door', 'panel'], [], { enforce: false })
  const door = await node('door')
  const panel = await node('panel')
  serveLock(door)
  t.equal(await outcome(use(panel, lock).open()), 'door for panel')
  for (const { refusals } of [door, panel]) {
    t.match(
      refusals,
      wholeList([/^would-refuse: .*may not serve/, /^would-refuse: .*may not call/]),
    )
  }
})
