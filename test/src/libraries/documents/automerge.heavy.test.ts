/**
 * Automerge documents that nodes of a simulated network share. A Repo has timers of its own, so
 * that real time passes beside the virtual one.
 */

import assert from 'node:assert/strict'
import { type DocHandle, type PeerId, Repo } from '@automerge/automerge-repo'
import t, { type Test } from 'tap'
import { type Lyre, Simulation } from '../../../../sim/index.ts'
import { LyreNetworkAdapter } from '../../../../src/libraries/documents/automerge.ts'
import { eventually } from '../../../support/heard.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { catchWarnings } from '../../../support/warnings.ts'

interface Notes {
  lines: string[]
}

interface Author {
  readonly lyre: Lyre
  readonly repo: Repo
}

function createAuthors(t: Test, simulation: Simulation, ...names: readonly string[]): Author[] {
  // A Repo sets a negative delay for a change that comes over 100 ms after the last one, and newer
  // versions of Node.js warn of that.
  const warnings = catchWarnings(t)
  t.teardown(() => {
    for (const text of warnings) assert.match(text, /is a negative number/)
  })
  t.teardown(() => simulation.stop())
  return names.map((name) => createAuthor(t, simulation.createLyre({ name }), name))
}

function createAuthor(t: Pick<Test, 'teardown'>, lyre: Lyre, name: string): Author {
  const repo = new Repo({
    network: [new LyreNetworkAdapter(lyre, 'notes')],
    peerId: name as PeerId,
  })
  t.teardown(() => repo.shutdown())
  return { lyre, repo }
}

/** Lets virtual and real time pass until a condition is true. */
function passUntil(simulation: Simulation, what: string, done: () => boolean): Promise<void> {
  return eventually(what, async () => {
    await simulation.run(20)
    return done()
  })
}

function linesOf(handle: DocHandle<Notes>): string {
  return handle.isReady() ? [...handle.doc().lines].sort().join(' ') : ''
}

/** The handle of a document that another repo has created. */
async function find(simulation: Simulation, { repo }: Author, url: string) {
  let found: DocHandle<Notes> | undefined
  repo.find<Notes>(url as never).then((handle) => {
    found = handle
  })
  await passUntil(simulation, `${url} is found`, () => found !== undefined)
  return found as unknown as DocHandle<Notes>
}

t.test('repos find documents of others, and concurrent edits merge', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  const ours = ada.repo.create<Notes>({ lines: ['x'.repeat(100_000), 'soup'] })
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  const theirs = await find(simulation, bob, ours.url)
  ours.change(({ lines }) => lines.push('bread'))
  theirs.change(({ lines }) => lines.push('cheese'))
  const all = `bread cheese soup ${'x'.repeat(100_000)}`
  const isSame = () => linesOf(ours) === all && linesOf(theirs) === all
  await passUntil(simulation, 'both have all lines', isSame)

  const heal = simulation.partition([[ada.lyre]])
  await simulation.run(60_000)
  t.same([ada.repo.peers, bob.repo.peers], [[], []])
  ours.change(({ lines }) => lines.push('apples'))
  theirs.change(({ lines }) => lines.push('beer'))
  heal()
  const isHealed = () =>
    linesOf(ours).startsWith('apples beer bread') && linesOf(ours) === linesOf(theirs)
  await passUntil(simulation, 'both have the lines of both sides', isHealed)

  const [eve] = createAuthors(t, simulation, 'eve') as [Author]
  await eve.lyre.start()
  t.equal(linesOf(await find(simulation, eve, ours.url)), linesOf(ours), 'for a latecomer, too')
})

t.test('a repo that is alone says so after some seconds', async (t) => {
  const simulation = new Simulation({ seed: 2 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  const { url } = bob.repo.create<Notes>({ lines: [] })
  await ada.lyre.start()
  let error: unknown
  ada.repo.find(url).catch((reason: unknown) => {
    error = reason
  })
  await simulation.run(2_900)
  t.equal(error, undefined)
  await passUntil(simulation, 'an error', () => error !== undefined)
  t.match(error, { message: /unavailable/ })
})

t.test('a program that crashed and has the same id again continues', async (t) => {
  const simulation = new Simulation({ seed: 3 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  const handle = ada.repo.create<Notes>({ lines: ['soup'] })
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await find(simulation, bob, handle.url)
  simulation.crash(bob.lyre)
  const again = createAuthor(t, simulation.restart(bob.lyre), 'bob')
  await again.lyre.start()
  t.equal(linesOf(await find(simulation, again, handle.url)), 'soup')
  await simulation.run(60_000)
  t.same(ada.repo.peers, ['bob'], 'the exit of the former node changes nothing')
})

t.test('a Repo may come long after its adapter, and disconnect for a while', async (t) => {
  const simulation = new Simulation({ seed: 6 })
  const [ada] = createAuthors(t, simulation, 'ada') as [Author]
  const bob = simulation.createLyre({ name: 'bob' })
  const adapter = new LyreNetworkAdapter(bob, 'notes')
  const message = /shares automerge\/notes already/
  t.throws(() => new LyreNetworkAdapter(bob, 'notes'), { name: 'UsageError', message })
  await Promise.all([ada.lyre.start(), bob.start()])
  await simulation.run(5_000)
  const handle = ada.repo.create<Notes>({ lines: ['soup'] })
  const repo = new Repo({ network: [adapter], peerId: 'bob' as PeerId })
  const copy = await find(simulation, { lyre: bob, repo }, handle.url)
  t.equal(linesOf(copy), 'soup')
  repo.networkSubsystem.disconnect()
  await simulation.run(1_000)
  t.same([ada.repo.peers, repo.peers], [[], []])
  handle.change(({ lines }) => lines.push('bread'))
  repo.networkSubsystem.reconnect()
  await passUntil(simulation, 'the change', () => linesOf(copy) === 'bread soup')
  await repo.shutdown()
})

t.test('cursors are left out for a slow reader, changes are not', async (t) => {
  const simulation = new Simulation({ seed: 4, fidelity: 'message' })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  const ours = ada.repo.create<Notes>({ lines: [] })
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  const theirs = await find(simulation, bob, ours.url)
  const exits: string[] = []
  ada.lyre.on('exit', ({ cause }) => exits.push(cause))
  let count = 0
  theirs.on('ephemeral-message', () => count++)
  simulation.setLinks({ bandwidthBytes: 1_000_000 })
  for (let sent = 0; sent < 1_000; sent++) ours.broadcast('x'.repeat(50_000))
  ours.change(({ lines }) => lines.push('soup'))
  await passUntil(simulation, 'the change', () => linesOf(theirs) === 'soup')
  t.ok(count > 0 && count < 200, `${count} of 1,000 cursors`)
  t.same(exits, [])
})

t.test('wrong messages are ignored', async (t) => {
  const simulation = new Simulation({ seed: 5 })
  const [ada] = createAuthors(t, simulation, 'ada') as [Author]
  const eve = simulation.createLyre({ name: 'eve' })
  const channel = eve.channel('automerge/notes')
  await Promise.all([ada.lyre.start(), eve.start()])
  await simulation.run(2_000)

  const messages: unknown[] = []
  const [adapter] = ada.repo.networkSubsystem.adapters
  adapter?.on('message', (message) => messages.push(message))
  const says = (head: object) => channel.shout([JSON.stringify(head), 'data'])
  const sync = { type: 'sync', senderId: 'eve', targetId: 'ada' }

  channel.shout(['', '', ''])
  says(sync)
  for (const senderId of [undefined, 7, 'ada', '__proto__'])
    says({ type: 'arrive', senderId, peerMetadata: {} })
  says({ type: 'arrive', senderId: 'eve' })
  await simulation.run(100)
  t.same(ada.repo.peers, [])

  says({ type: 'arrive', senderId: 'eve', peerMetadata: {} })
  for (const head of ['{', 'null', '7', '[]', '']) channel.shout([head, ''])
  says({ ...sync, senderId: 'bob' })
  says({ ...sync, targetId: 'bob' })
  says({ ...sync, documentId: { toString: 7 } })
  says({ ...sync, padding: 'x'.repeat(100_000) })
  says({ ...sync, type: 'ephemeral', sessionId: { toString: 7 } })
  const endless = Uint8Array.of(0x9a, 0x01, 0xff, 0xff, 0xff)
  channel.shout([JSON.stringify({ ...sync, type: 'ephemeral', sessionId: 'a' }), endless])
  for (const newHeads of [undefined, 7, { a: null }, { a: { heads: 7 } }]) {
    says({ ...sync, type: 'remote-heads-changed', newHeads })
  }
  says({ ...sync, type: 'remote-subscription-change', add: 7 })

  await simulation.run(100)
  t.same(ada.repo.peers, ['eve'])
  t.same(messages, [])

  says({ ...sync, type: 'remote-subscription-change', add: ['a'] })
  await simulation.run(100)
  t.match(messages, wholeList([{ type: 'remote-subscription-change', add: wholeList(['a']) }]))
})

t.test('find() waits for the repo with the document, although empty ones are here', async (t) => {
  const simulation = new Simulation({ seed: 7 })
  const [holder, ...empty] = createAuthors(t, simulation, 'holder', 'ada', 'bob', 'eve')
  const { url } = holder.repo.create({ lines: ['soup'] })
  await Promise.all(empty.map(({ lyre }) => lyre.start()))
  await simulation.run(10_000)
  holder.lyre.clock.schedule(1_000, () => void holder.lyre.start())
  const [ada, bob] = empty
  const finding = bob.repo.find(url)
  t.equal(linesOf(await find(simulation, ada, url)), 'soup')
  t.equal(linesOf(await finding), 'soup')
})

t.test('find() fails after some seconds if all repos lack the document', async (t) => {
  const simulation = new Simulation({ seed: 8 })
  const [holder, ...empty] = createAuthors(t, simulation, 'holder', 'ada', 'bob', 'eve')
  const { url } = holder.repo.create({ lines: [] })
  await Promise.all(empty.map(({ lyre }) => lyre.start()))
  await simulation.run(2_000)
  const [{ lyre, repo }] = empty
  const beganAt = lyre.clock.now()
  let error: unknown
  repo.find(url).catch((reason) => {
    error = reason
  })
  await passUntil(simulation, 'an error', () => error !== undefined)
  t.match(error, { message: /unavailable/ })
  t.ok(lyre.clock.now() - beganAt >= 3_000)
})

t.test('the adapter emits ready once, for a Repo of version 1', async (t) => {
  const simulation = new Simulation({ seed: 10 })
  const [ada] = createAuthors(t, simulation, 'ada')
  const [adapter] = ada.repo.networkSubsystem.adapters
  const told = []
  adapter.on('ready', ({ network }) => told.push(network === adapter))
  await simulation.run(4_000)
  t.same(told, [true])
  adapter.disconnect()
  t.same(told, [true])
})

t.test('a young node that stops before it has met a repo says so', async (t) => {
  const simulation = new Simulation({ seed: 9 })
  const [ada] = createAuthors(t, simulation, 'ada')
  const codes = []
  ada.lyre.on('warning', ({ code }) => codes.push(code))
  await ada.lyre.start()
  ada.repo.create<Notes>({ lines: ['soup'] })
  await eventually('the repo has connected', () => ada.repo.networkSubsystem.adapters[0].peerId)

  await simulation.runUntil(ada.lyre.stop())
  t.same(codes, ['work-unsent'])
})

t.test('stop() sends a change that the repo still held back', async (t) => {
  const simulation = new Simulation({ seed: 9 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob')
  const ours = ada.repo.create({ lines: [] })
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  const theirs = await find(simulation, bob, ours.url)
  await simulation.run(1_000)
  const [adapter] = ada.repo.networkSubsystem.adapters
  const sent = t.capture(adapter, 'send', adapter.send)
  ours.change(({ lines }) => lines.push('last words'))
  const stopping = ada.lyre.stop()
  // The timer of the repo runs in real time, so virtual time stands still meanwhile.
  await eventually('the repo sends', () => sent.calls.length > 0)
  await passUntil(simulation, 'the change', () => linesOf(theirs) === 'last words')
  await Promise.all([stopping, simulation.run(2_000)])
  t.same(bob.repo.peers, [])
})
