/** Yjs documents that nodes of a simulated network share. */

import t, { type Test } from 'tap'
import {
  Awareness,
  applyAwarenessUpdate,
  encodeAwarenessUpdate,
  removeAwarenessStates,
} from 'y-protocols/awareness'
import { Doc, encodeStateAsUpdate, Map as YMap } from 'yjs'
import { type Lyre, Simulation } from '../../../../sim/index.ts'
import { shareYjs, type YjsProvider } from '../../../../src/libraries/documents/yjs.ts'
import { summarize } from '../../../../src/libraries/documents/yjs-summary.ts'
import { skipDigest } from '../../../support/digest.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES } from '../../../support/simulation.ts'

interface Author {
  readonly lyre: Lyre
  readonly doc: Doc
  readonly provider: YjsProvider
}

/** Nodes that share the document `notes`. Not started. */
function createAuthors(t: Test, simulation: Simulation, ...names: readonly string[]): Author[] {
  t.teardown(() => simulation.stop())
  return names.map((name) => share(t, simulation.createLyre({ name })))
}

function share(t: Pick<Test, 'teardown'>, lyre: Lyre, doc = new Doc()): Author {
  const provider = shareYjs(lyre, 'notes', doc)
  t.teardown(() => provider.close())
  return { lyre, doc, provider }
}

function textOf({ doc }: Author): string {
  return doc.getText('text').toString()
}

function write({ doc }: Author, words: string, at = 0): void {
  doc.getText('text').insert(at, words)
}

/** The names in the awareness of a node. */
function namesSeenBy({ provider }: Author): string[] {
  return [...provider.awareness.getStates().values()].flatMap(({ name }) => name ?? []).sort()
}

for (const fidelity of FIDELITIES) {
  t.test(`concurrent edits give the same text, also for latecomers, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 1, fidelity })
    const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
    const told: boolean[] = []
    ada.provider.on('synced', ({ synced }) => told.push(synced))

    write(ada, 'before the start')
    await Promise.all([ada.lyre.start(), bob.lyre.start()])
    t.notOk(ada.provider.synced)
    await simulation.run(2_000)
    t.equal(textOf(bob), 'before the start')

    for (let count = 0; count < 200; count++) {
      write(count % 2 ? ada : bob, String(count % 10), count % 7)
      if (count % 10 === 0) await simulation.run(1)
    }
    await simulation.run(1_000)
    t.equal(textOf(ada), textOf(bob))
    t.equal(textOf(ada).length, 216)

    const [eve] = createAuthors(t, simulation, 'eve') as [Author]
    await eve.lyre.start()
    await simulation.run(2_000)
    t.equal(textOf(eve), textOf(ada))
    t.ok(eve.provider.synced)

    for (const { lyre } of [eve, bob]) await Promise.all([lyre.stop(), simulation.run(2_000)])
    t.same(told, [true, false])
    t.same(
      [ada, bob, eve].map(({ lyre }) => lyre.diagnostics().messages.lost),
      [0, 0, 0],
    )
  })
}

t.test('a partition and its end lead to the same text', async (t) => {
  const simulation = new Simulation({ seed: 2 })
  const authors = createAuthors(t, simulation, 'ada', 'bob', 'eve')
  const [ada, bob, eve] = authors as [Author, Author, Author]
  await Promise.all(authors.map(({ lyre }) => lyre.start()))
  ada.provider.awareness.setLocalStateField('name', 'ada')
  write(ada, 'soup')
  await simulation.run(2_000)
  const heal = simulation.partition([[ada.lyre]])
  write(ada, 'hot ')
  write(bob, ' and bread', 4)
  bob.doc.getText('text').delete(0, 1)
  await simulation.run(60_000)
  t.same([textOf(ada), textOf(bob), textOf(eve)], ['hot soup', 'oup and bread', 'oup and bread'])
  t.same([namesSeenBy(ada), namesSeenBy(bob)], [['ada'], []])
  heal()
  await simulation.run(60_000)
  t.same(authors.map(textOf), Array(3).fill('hot oup and bread'))
  t.same(authors.map(namesSeenBy), Array(3).fill(['ada']), 'the same state is back')
})

t.test('the awareness of a peer that exits vanishes at once', async (t) => {
  const simulation = new Simulation({ seed: 3 })
  const authors = createAuthors(t, simulation, 'ada', 'bob', 'eve')
  const [ada, bob, eve] = authors as [Author, Author, Author]
  await Promise.all(authors.map(({ lyre }) => lyre.start()))
  await simulation.run(2_000)
  t.equal(ada.provider.awareness.getStates().size, 3, 'also without a state of its own')
  for (const { lyre, provider } of authors) {
    provider.awareness.setLocalStateField('name', lyre.name)
  }
  await simulation.run(100)
  t.same(namesSeenBy(ada), ['ada', 'bob', 'eve'])
  simulation.crash(eve.lyre, { by: 'kill' })
  await simulation.run(4_000)
  t.same(namesSeenBy(ada), ['ada', 'bob'])
  bob.provider.close()
  await simulation.run(100)
  t.same(namesSeenBy(ada), ['ada'])
  t.same(namesSeenBy(bob), [])
  await Promise.all([ada.lyre.stop(), simulation.run(2_000)])
  t.same(namesSeenBy(ada), ['ada'])
})

t.test('a change that only some got before its author crashed reaches the others', async (t) => {
  const simulation = new Simulation({ seed: 4 })
  const names = ['ada', 'bob', 'eve', 'joe', 'kim']
  const authors = createAuthors(t, simulation, ...names)
  const [ada, bob, ...others] = authors as [Author, Author, ...Author[]]
  await Promise.all(authors.map(({ lyre }) => lyre.start()))
  await simulation.run(2_000)
  for (const { lyre } of others) simulation.stall(ada.lyre, lyre, { ms: 10_000, oneWay: true })
  write(ada, 'last words')
  await simulation.run(100)
  t.same([bob, ...others].map(textOf), ['last words', '', '', ''])
  simulation.crash(ada.lyre)
  await simulation.run(60_000)
  t.same([bob, ...others].map(textOf), Array(4).fill('last words'))
})

t.test('members that cannot reach each other get their changes through others', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const authors = createAuthors(t, simulation, 'ada', 'bob', 'cy', 'eve')
  const [ada, bob, cy, eve] = authors as [Author, Author, Author, Author]
  // Each reaches only its neighbours in this order.
  simulation.partition([[ada.lyre], [cy.lyre, eve.lyre]])
  simulation.partition([[bob.lyre], [eve.lyre]])
  await Promise.all(authors.map(({ lyre }) => lyre.start()))
  await simulation.run(2_000)
  // Then bob and cy have as much as each other, but not the same.
  write(ada, 'soup')
  write(eve, 'rice')
  await simulation.run(35_000)
  t.match(textOf(ada), /^(souprice|ricesoup)$/)
  t.same(authors.map(textOf), Array(4).fill(textOf(ada)))
  ada.doc.getText('text').delete(0, 4)
  await simulation.run(25_000)
  t.same(authors.map(textOf), Array(4).fill(textOf(ada)), 'also a deletion')
})

t.test('a large document arrives over a slow link, and nobody is dropped', async (t) => {
  skipDigest(t)
  const simulation = new Simulation({ seed: 5, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const limits = { messageBytesMax: 2 ** 20, queueBytesMax: 2 ** 20 }
  const [ada, bob] = ['ada', 'bob'].map((name) =>
    share(t, simulation.createLyre({ name, limits })),
  ) as [Author, Author]
  write(ada, 'x'.repeat(5_000_000))
  const exits: string[] = []
  for (const { lyre } of [ada, bob]) lyre.on('exit', ({ cause }) => exits.push(cause))

  simulation.setLinks({ bandwidthBytes: 1_000_000 })
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await simulation.run(2_000)
  t.equal(textOf(bob), '', 'it is on its way')

  for (let count = 0; count < 500; count++) {
    write(ada, 'y'.repeat(10_000))
    ada.provider.awareness.setLocalStateField('name', `ada ${count}`)
    await simulation.run(5)
  }

  await simulation.run(60_000)
  t.equal(textOf(bob).length, 10_000_000)
  t.ok(textOf(bob) === textOf(ada))
  t.same(namesSeenBy(bob), ['ada 499'])
  t.same(exits, [])
})

t.test('a newcomer gets the document from two members, not from all', async (t) => {
  skipDigest(t)
  const simulation = new Simulation({ seed: 9, fidelity: 'message' })
  const names = Array.from({ length: 20 }, (_, index) => `${index}`)
  const authors = createAuthors(t, simulation, ...names)
  write(authors[0] as Author, 'x'.repeat(1_000_000))
  await Promise.all(authors.map(({ lyre }) => lyre.start()))
  await simulation.run(10_000)
  const [eve] = createAuthors(t, simulation, 'eve') as [Author]
  let bytes = 0
  eve.lyre.channel('yjs/notes').on('message', ({ content }) => {
    for (const frame of content) bytes += frame.length
  })
  await eve.lyre.start()
  await simulation.run(5_000)
  t.equal(textOf(eve).length, 1_000_000)
  t.ok(bytes < 2_010_000, `${bytes} bytes`)
})

t.test('a program can bring its own awareness, and keeps it', async (t) => {
  const simulation = new Simulation({ seed: 10 })
  const [ada] = createAuthors(t, simulation, 'ada') as [Author]
  const doc = new Doc()
  const awareness = new Awareness(doc)
  t.teardown(() => awareness.destroy())
  awareness.setLocalState({ name: 'bob' })
  const bob = simulation.createLyre({ name: 'bob' })
  const provider = shareYjs(bob, 'notes', doc, { awareness })
  await Promise.all([ada.lyre.start(), bob.start()])
  await simulation.run(2_000)
  t.same(namesSeenBy(ada), ['bob'])
  provider.close()
  t.same(awareness.getLocalState(), { name: 'bob' })
})

t.test('wrong messages are ignored', async (t) => {
  const simulation = new Simulation({ seed: 6 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  const eve = simulation.createLyre({ name: 'eve' })
  const channel = eve.channel('yjs/notes')
  await Promise.all([ada.lyre, bob.lyre, eve].map((lyre) => lyre.start()))
  write(ada, 'soup')
  await simulation.run(2_000)

  const random = simulation.random.fork('wrong messages')
  const update = encodeStateAsUpdate(ada.doc)
  channel.shout(['', '', ''])
  for (let count = 0; count < 1_000; count++) {
    const body = random.chance(0.5) ? update.slice() : new Uint8Array(random.below(40))
    for (let index = 0; index < body.length; index++) {
      if (random.chance(0.2)) body[index] = random.below(256)
    }
    channel.shout([Uint8Array.of(random.below(7)), body])
    if (count % 100 === 0) channel.shout(random.pick([[], ['x'], ['', '', ''], 'xyz']))
    if (count % 50 === 0) await simulation.run(10)
  }

  eve.channel('yjs/notes').close()
  write(bob, 'hot ')
  await simulation.run(2_000)
  t.match(textOf(ada), /hot /)
  t.equal(textOf(ada), textOf(bob))
})

t.test('an error of an observer is the one of the application', async (t) => {
  const simulation = new Simulation({ seed: 7 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob') as [Author, Author]
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await simulation.run(2_000)
  bob.doc.getText('text').observe(() => {
    throw new Error('a mistake of the application')
  })
  write(ada, 'soup')
  await t.rejects(simulation.run(1_000), /a mistake of the application/)
  t.equal(textOf(bob), 'soup')
})

t.test('a node shares a name once at a time', async (t) => {
  const simulation = new Simulation({ seed: 8 })
  const [ada] = createAuthors(t, simulation, 'ada') as [Author]
  t.throws(() => share(t, ada.lyre), { name: 'UsageError', message: /yjs\/notes already: close/ })
  ada.doc.destroy()
  share(t, ada.lyre)
  const limits = { messageBytesMax: 1_000 }
  const small = simulation.createLyre({ limits })
  t.throws(() => share(t, small), { name: 'UsageError', message: /messageBytesMax is 1000/ })
  t.same(small.ownGroups(), [])
})

/** Two authors that have met. */
async function meet(t, options = {}) {
  const simulation = new Simulation({ seed: 11, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const [ada, bob] = ['ada', 'bob'].map((name) =>
    share(t, simulation.createLyre({ name, ...options })),
  )
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await simulation.run(2_000)
  return { simulation, ada, bob }
}

for (const ending of ['nothing', 'disconnect', 'destroy']) {
  t.test(`stop() after ${ending} sends all edits, also those that a peer missed`, async (t) => {
    const { simulation, ada, bob } = await meet(t)
    simulation.setLinks({ bandwidthBytes: 20_000_000 })
    write(ada, 'x'.repeat(5_000_000))
    write(ada, 'last words')
    ada.provider[ending]?.()
    await Promise.all([ada.lyre.stop(), simulation.run(2_000)])
    t.equal(textOf(bob).length, 5_000_010)
  })
}

t.test('stop() sends the document to a member that has not asked for it yet', async (t) => {
  const simulation = new Simulation({ seed: 12 })
  const [ada, bob] = createAuthors(t, simulation, 'ada', 'bob')
  write(ada, 'written alone')
  ada.lyre.channel('yjs/notes').on('enter', () => void ada.lyre.stop())
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await simulation.run(3_000)
  t.equal(textOf(bob), 'written alone')
})

t.test('a provider connects and disconnects with the events of y-websocket', async (t) => {
  const { simulation, ada, bob } = await meet(t)
  bob.provider.close()
  const provider = shareYjs(bob.lyre, 'notes', bob.doc, { connect: false })
  const told = []
  provider.on('status', ({ status }) => told.push(status))
  provider.on('sync', (isSynced) => told.push(isSynced))
  provider.on('connection-close', () => told.push('close'))
  const state = () => [provider.shouldConnect, provider.wsconnecting, provider.wsconnected]

  write(ada, 'soup')
  await simulation.run(1_000)
  t.same([textOf(bob), ...state()], ['', false, false, false])

  provider.awareness.setLocalStateField('name', 'bob')
  provider.connect()
  provider.connect()
  t.same(state(), [true, true, false])
  await simulation.run(1_000)
  t.same([textOf(bob), namesSeenBy(ada), ...state()], ['soup', ['bob'], true, false, true])
  t.same(told.splice(0), ['connecting', 'connected', true])

  provider.disconnect()
  write(bob, 'hot ')
  await simulation.run(1_000)
  t.same([textOf(ada), namesSeenBy(ada)], ['soup', []])
  t.same(told.splice(0), [false, 'close', 'disconnected'])

  provider.connect()
  await simulation.run(1_000)
  t.same([textOf(ada), namesSeenBy(ada)], ['hot soup', ['bob']])

  ada.provider.destroy()
  await simulation.run(1_000)
  t.same(told.slice(3), [false, 'close', 'disconnected', 'connecting'])

  provider.destroy()
  t.same(provider.eventNames(), [])
  t.throws(() => provider.connect(), { name: 'UsageError', message: /closed/ })
})

t.test('a provider may connect again while its last edits are on their way', async (t) => {
  const { simulation, ada, bob } = await meet(t)
  write(ada, 'x'.repeat(5_000_000))
  ada.provider.disconnect()
  ada.provider.connect()
  await simulation.run(5_000)
  write(ada, 'y')
  await simulation.run(100)
  t.equal(textOf(bob).length, 5_000_001)
})

t.test('the cursors that another provider brings are passed on, and only those', async (t) => {
  const { simulation, ada, bob } = await meet(t)
  const tab = new Awareness(new Doc())
  t.teardown(() => tab.destroy())
  tab.setLocalState({ name: 'tab' })
  const { awareness } = ada.provider
  applyAwarenessUpdate(awareness, encodeAwarenessUpdate(tab, [tab.clientID]), 'websocket')
  bob.provider.awareness.setLocalStateField('name', 'bob')
  const [eve] = createAuthors(t, simulation, 'eve')
  await eve.lyre.start()
  await simulation.run(2_000)
  t.same([bob, eve].map(namesSeenBy), Array(2).fill(['bob', 'tab']))
  removeAwarenessStates(awareness, [tab.clientID, bob.doc.clientID], 'websocket')
  await simulation.run(100)
  t.same([bob, eve].map(namesSeenBy), Array(2).fill(['bob']))
})

/** An author, and a peer that writes the messages of the channel itself. */
async function meetRaw(t, options) {
  const { simulation, ada, bob } = await meet(t, options)
  bob.provider.close()
  const channel = bob.lyre.channel('yjs/notes')
  const kinds = []
  const warnings = []
  channel.on('message', ({ content }) => content.length === 2 && kinds.push(content[0][0]))
  ada.lyre.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  await simulation.run(100)
  channel.shout(['', '', ''])
  const say = (kind, body = new Uint8Array()) => channel.shout([Uint8Array.of(kind), body])
  return { simulation, ada, say, kinds, warnings }
}

const AWARENESS = 0
const QUESTION = 1
const DOCUMENT = 2
const CHANGE = 3
const SUMMARY = 6

t.test('an update that would take too much memory is refused with one warning', async (t) => {
  const { simulation, ada, say, warnings } = await meetRaw(t, { limits: { jsonBytesMax: 65_536 } })
  const doc = new Doc()
  doc.getArray('list').push([Array(10_000).fill({})])
  for (const kind of [CHANGE, DOCUMENT]) say(kind, encodeStateAsUpdate(doc))
  await simulation.run(100)
  t.same([ada.doc.getArray('list').length, ada.provider.synced], [0, false])
  t.match(warnings, wholeList([/^document-refused: yjs\/notes: .* raise limits.jsonBytesMax/]))
  t.equal(warnings.length, 1)
})

t.test('a summary causes a question only if its sender may have more', async (t) => {
  const { simulation, ada, say, kinds } = await meetRaw(t, { limits: { jsonBytesMax: 65_536 } })
  const doc = new Doc()
  const isAskedAfter = async (summary: Uint8Array) => {
    kinds.length = 0
    say(DOCUMENT, encodeStateAsUpdate(new Doc()))
    say(SUMMARY, summary)
    await simulation.run(100)
    return kinds.includes(QUESTION)
  }
  write(ada, 'soup')
  await isAskedAfter(summarize(doc))
  t.notOk(await isAskedAfter(summarize(doc)), 'it has less')
  t.notOk(await isAskedAfter(summarize(ada.doc)), 'it has the same')
  doc.getArray('list').push(Array(10_000).fill({}))
  t.ok(await isAskedAfter(summarize(doc)), 'it has more')
  say(DOCUMENT, encodeStateAsUpdate(doc))
  t.notOk(await isAskedAfter(summarize(doc)), 'what it has was refused')
})

t.test('a member that asks again and again gets one answer at a time', async (t) => {
  const { simulation, ada, say, kinds } = await meetRaw(t)
  write(ada, 'x'.repeat(2_000_000))
  await simulation.run(1_000)
  for (let count = 0; count < 100; count++) say(QUESTION, Uint8Array.of(0))
  await simulation.run(10_000)
  const { length } = kinds.filter((kind) => kind === DOCUMENT)
  t.ok(length > 1 && length < 10, `${length} answers`)
})

t.test('few changes wait for earlier ones, and the others are asked for again', async (t) => {
  const { simulation, ada, say, kinds } = await meetRaw(t)
  const doc = new Doc()
  doc.getText('text').insert(0, 'never sent')
  doc.on('update', (update) => say(CHANGE, update))
  for (let count = 0; count < 300; count++) doc.getText('text').insert(0, 'x'.repeat(10_000))
  await simulation.run(5_000)
  t.ok(ada.doc.store.pendingStructs.update.length < 1_000_000)
  t.ok(kinds.includes(QUESTION))
  say(DOCUMENT, encodeStateAsUpdate(doc))
  await simulation.run(5_000)
  t.equal(textOf(ada).length, 3_000_010)
})

t.test('the awareness keeps a limited number of states of a member', async (t) => {
  const { simulation, ada, say } = await meetRaw(t, { limits: { jsonBytesMax: 65_536 } })
  const { states, meta } = ada.provider.awareness
  const tell = async (state) => {
    for (let client = 1; client < 100; client++) {
      const json = new TextEncoder().encode(JSON.stringify(state))
      say(AWARENESS, Uint8Array.of(1, client, 1, json.length, ...json))
    }
    await simulation.run(100)
  }
  await tell(null)
  await tell(7)
  t.equal(meta.size, 1, 'nothing remains of removed and of wrong states')
  await tell({})
  t.ok(states.size > 10 && states.size < 20, `${states.size} states`)
})

t.test('a member may delete types that are nested deeper than the stack', async (t) => {
  const { simulation, ada, say } = await meetRaw(t)
  const doc = new Doc()
  doc.transact(() => {
    let map = doc.getMap('deep')
    for (let depth = 0; depth < 20_000; depth++) map = map.set('inner', new YMap())
  })
  say(CHANGE, encodeStateAsUpdate(doc))
  const deletion = new Doc()
  deletion.clientID = doc.clientID
  deletion.getMap('deep').set('inner', 0)
  deletion.on('update', (update) => say(CHANGE, update))
  deletion.getMap('deep').delete('inner')
  await simulation.run(1_000)
  t.same(ada.doc.getMap('deep').toJSON(), {})
})
