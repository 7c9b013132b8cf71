/** However a program ends, peers get its work, or one warning names it. */

import t from 'tap'
import { Doc } from 'yjs'
import { z } from 'zod'
import { Lyre, typedValues, watchLogs } from '../../../../src/index.ts'
import { shareYjs } from '../../../../src/libraries/documents/yjs.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { all, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { INTERNALS, SIGNAL_STEPS } from '../../../../src/node/node-internals.ts'
import { startNodes } from '../../../support/simulation.ts'

const lamp = defineService('lamp')

/** What a program can hand over without waiting, and how a peer shows that it has got it. */
const WORK = {
  'a value': {
    take: (peer, got) => peer.on('value', ({ value }) => value && got()),
    give: (lyre) => lyre.set('level', 1),
  },
  'a kept value': {
    take: (peer, got) => peer.on('value', ({ value }) => value && got()),
    give: (lyre) => lyre.set('level', 1, { keepMs: 60_000 }),
  },
  'a typed value': {
    take: (peer, got) => peer.on('value', ({ value }) => value && got()),
    give: (lyre) => typedValues(lyre, { level: z.number() }).set('level', 1),
  },
  'a call to all': {
    take: (peer, got) => serve(peer, lamp, { set: got }),
    give: (lyre) => all(lyre, lamp).set(),
  },
  'a call': {
    take: (peer, got) => serve(peer, lamp, { set: got }),
    give: (lyre) => void use(lyre, lamp).set().catch(Boolean),
  },
  'an entry of a map': {
    take: async (peer, got) => (await openMap(peer, 'settings')).watch('level', got),
    give: async (lyre) => void (await openMap(lyre, 'settings')).set('level', 1),
  },
  'an edit of a document': {
    take: (peer, got) => shareYjs(peer, 'notes', new Doc()).doc.on('update', got),
    give: (lyre) => shareYjs(lyre, 'notes', new Doc()).doc.getText().insert(0, 'soup'),
  },
  'a record': {
    take: (peer, got) => {
      watchLogs(peer).on('line', ({ record }) => record?.text === 'soup' && got())
    },
    give: (lyre) => lyre.log('info', 'soup'),
    isSaved: true,
  },
  'an entry of a feed': {
    take: async (peer, got) => void (await openFeed(peer, 'log')).read(got),
    give: async (lyre) => (await openFeed(lyre, 'log')).append(1),
    warning: 'feed-unfetched',
  },
  'a shout': {
    take: (peer, got) => peer.on('shout', got).join('ALL'),
    give: (lyre) => lyre.shout('ALL', 'hello'),
    searchMs: 2_000,
  },
  'a shout in a channel': {
    take: (peer, got) => peer.channel('acme').on('message', got),
    give: (lyre) => lyre.channel('acme').shout('hello'),
    searchMs: 2_000,
  },
  'a whisper': {
    take: (peer, got) => peer.on('whisper', got),
    give: (lyre, peer) => lyre.whisper(peer.uuid, 'hello'),
    searchMs: 2_000,
  },
}

/** How a program can end, and whether its peers get a goodbye then. */
const ENDS = {
  'stop()': { end: ({ stop }) => stop(), saysGoodbye: true, waits: true },
  'a signal': { end: ({ stopBySignal }) => stopBySignal(), saysGoodbye: true, waits: true },
  'exit(0)': { end: ({ exit }) => exit(0), saysGoodbye: true },
  'exit(1)': { end: ({ exit }) => exit(1), saysGoodbye: false },
  'a crash': { end: ({ exit }) => exit(1, new Error('stuck')), saysGoodbye: false },
}

/** Starts a node beside a peer that has run for a while, and collects its warnings. */
async function begin(t, take = () => {}, level = 'info', searchMs = 0, want = undefined) {
  const { simulation, nodes } = await startNodes(t, { name: 'display', state: 'display', want })
  const seen = { hasArrived: false, codes: [], texts: [], causes: [] }
  const got = () => void Object.assign(seen, { hasArrived: true })
  nodes[0].on('exit', ({ cause }) => seen.causes.push(cause))
  await simulation.runUntil(Promise.resolve(take(nodes[0], got, simulation)))
  await simulation.run(5_000)

  // A simulated process has no exit, so the node borrows the process of one that can be killed.
  const watchers = []
  const owner = simulation.createLyre()
  const host = Object.assign(owner.host, { watchEnd: (watcher) => watchers.push(watcher) })
  const lyre = new Lyre(
    { state: 'sensor', want: [], log: { level }, searchMs },
    host,
    INTERNALS.get(owner).core.hooks,
  )
  lyre.on('warning', ({ code, text }) => {
    seen.codes.push(code)
    seen.texts.push(text)
  })
  await (searchMs === 0 ? lyre.start() : simulation.runUntil(lyre.start()))

  async function block(ms) {
    simulation.pause(owner)
    await simulation.run(ms)
    simulation.resume(owner)
  }

  async function stop(options) {
    const beganAt = simulation.now
    await simulation.runUntil(lyre.stop(options))
    return simulation.now - beganAt
  }
  function stopBySignal() {
    SIGNAL_STEPS.noteSignal(lyre)
    return stop()
  }
  function exit(code, error) {
    if (error) for (const watcher of watchers) watcher({ type: 'exception', error })
    for (const watcher of watchers) watcher({ type: 'exit', code })
    simulation.crash(owner, { by: 'kill' })
  }
  return { block, simulation, lyre, peer: nodes[0], seen, stop, stopBySignal, exit }
}

const beginUnwanted = (t, take) => begin(t, take, 'info', 0, [])
const beginAlone = (t) => begin(t, (peer) => peer.stop(), 'off')

/** Lets a node meet its peer in each channel. */
async function settle({ simulation, lyre }) {
  lyre.channel('acme')
  lyre.ownValues()
  use(lyre, lamp)
  await simulation.run(5_000)
}

for (const [name, { take, give, warning, isSaved, searchMs }] of Object.entries(WORK)) {
  for (const [how, { end, saysGoodbye, waits }] of Object.entries(ENDS)) {
    t.test(`${name} right before ${how} arrives or is named, with and without a log`, async (t) => {
      for (const level of isSaved ? ['info'] : ['info', 'off']) {
        for (const age of ['young', 'settled']) {
          const run = await begin(t, take, level, searchMs)
          const { simulation, lyre, peer, seen } = run
          if (age === 'settled') await settle(run)
          const giving = give(lyre, peer)
          if (giving instanceof Promise) await simulation.runUntil(giving)
          await end(run)
          await simulation.run(2_000)

          const code = warning ?? (waits ? 'none, because it has to arrive' : 'work-unsent')
          const isSafe = seen.hasArrived || (isSaved && !waits && age === 'young')
          t.strictSame(seen.codes, isSafe ? [] : [code], `${age}, log ${level}`)
          if (age === 'settled') t.equal(seen.causes[0] === 'goodbye', saysGoodbye)
        }
      }
    })
  }
}

t.test('an exit names a first set() and await lyre.stop()', async (t) => {
  const { simulation, lyre, seen, exit } = await begin(t, WORK['a value'].take)
  await simulation.run(5_000)
  lyre.set('level', 1)
  exit(0)
  t.match(seen.texts.join(), /so the value of level may be lost: await lyre\.stop\(\) first/)
})

for (const [count, said] of [
  [1, /^$/],
  [2, /2 messages to display/],
  [50, /50 messages to display/],
]) {
  t.test(`an exit names only messages for which the kernels have no room: ${count}`, async (t) => {
    const { simulation, lyre, seen, exit } = await begin(t, WORK['a shout'].take)
    await simulation.run(5_000)
    lyre.shout('ALL', new Uint8Array(100_000))
    await simulation.run(1_000)
    for (let index = 0; index < count; index++) lyre.shout('ALL', new Uint8Array(100_000))
    exit(0)
    t.match(seen.texts.join(), said)
  })
}

t.test(
  'an exit does not name a value that no peer wants, or a call without a server',
  async (t) => {
    const { simulation, lyre, seen, exit } = await beginUnwanted(t)
    await simulation.run(5_000)
    WORK['a kept value'].give(lyre)
    WORK['a call'].give(lyre)
    exit(0)
    t.strictSame(seen.codes, [])
  },
)

for (const name of ['a value', 'an edit of a document']) {
  t.test(`${name} of a young node that finds nobody is named`, async (t) => {
    const { simulation, lyre, peer, seen, stop } = await begin(t)
    await simulation.runUntil(peer.stop())
    lyre.logLevel = 'off'
    WORK[name].give(lyre)
    t.ok((await stop()) <= 1_000)
    t.strictSame(seen.codes, ['work-unsent'])
  })

  t.test(`${name} is not named if its peer has got it and left`, async (t) => {
    const { simulation, lyre, peer, seen, stop } = await begin(t, WORK[name].take)
    lyre.logLevel = 'off'
    WORK[name].give(lyre)
    await simulation.runUntil(() => seen.hasArrived)
    await simulation.runUntil(peer.stop())
    await stop()
    t.strictSame(seen.codes, [])
  })
}

for (const name of ['a value', 'a shout', 'a shout in a channel', 'a whisper']) {
  for (const isPaused of [false, true]) {
    t.test(`${name} to a known peer is confirmed, or named: paused ${isPaused}`, async (t) => {
      const { simulation, lyre, peer, seen, stop } = await begin(t, WORK[name].take)
      lyre.logLevel = 'off'
      lyre.channel('acme')
      lyre.values()
      await simulation.run(5_000)
      if (isPaused) simulation.pause(peer)
      WORK[name].give(lyre, peer)
      const ms = await stop()
      t.strictSame([seen.codes, ms < 100], isPaused ? [['work-unsent'], false] : [[], true])
      if (isPaused) simulation.resume(peer)
    })
  }
}

t.test('a peer that falls silent after it has confirmed the work is not named', async (t) => {
  const { simulation, lyre, peer, seen, stop } = await begin(t, WORK['a value'].take)
  lyre.set('level', 1)
  await simulation.run(5_000)
  simulation.pause(peer)
  lyre.set('lyre/of-a-library', 1)
  await stop()
  simulation.resume(peer)
  t.strictSame(seen.codes, [])
})

for (const [how, name, end, codes] of [
  ['stop()', 'a kept value', ({ stop }) => stop(), ['work-unsent']],
  ['exit(0)', 'a kept value', ({ exit }) => exit(0), ['work-unsent']],
  ['stop()', 'a value', ({ stop }) => stop(), []],
  ['exit(0)', 'a value', ({ exit }) => exit(0), []],
  ['a signal', 'a kept value', ({ stopBySignal }) => stopBySignal(), []],
  ['exit(130)', 'a kept value', ({ exit }) => exit(130), []],
  ['lingerMs: 0', 'a kept value', ({ stop }) => stop({ lingerMs: 0 }), []],
  ['an abort', 'a kept value', ({ stop }) => stop({ signal: AbortSignal.abort() }), []],
  ['stop()', 'a call to all', ({ stop }) => stop(), ['work-unsent']],
  ['a signal', 'a call to all', ({ stopBySignal }) => stopBySignal(), []],
]) {
  t.test(`a lone node with ${name} does not wait at ${how}, and warns [${codes}]`, async (t) => {
    const run = await beginAlone(t)
    await run.simulation.runUntil(run.lyre.synced())
    WORK[name].give(run.lyre)
    t.strictSame([(await end(run)) ?? 0, run.seen.codes], [0, codes])
  })
}

t.test('a lone node that still searches is silent at a signal', async (t) => {
  const { lyre, seen, stopBySignal } = await beginAlone(t)
  WORK['a kept value'].give(lyre)
  WORK['an edit of a document'].give(lyre)
  await stopBySignal()
  t.strictSame(seen.codes, [])
})

for (const [first, codes] of [
  ['a value', []],
  ['a kept value', ['work-unsent']],
  ['a whisper', ['work-unsent']],
]) {
  t.test(`a signal beside a paused peer warns [${codes}] of ${first}`, async (t) => {
    const run = await begin(t, WORK['a value'].take, 'off')
    await settle(run)
    run.simulation.pause(run.peer)
    WORK[first].give(run.lyre, run.peer)
    run.lyre.set('later', 2)
    await run.stopBySignal()
    run.simulation.resume(run.peer)
    t.strictSame(run.seen.codes, codes)
  })
}

for (const key of ['level', 'other']) {
  t.test(`a node that was never met is named only if no peer has the value: ${key}`, async (t) => {
    const { simulation, lyre, seen, stop } = await beginUnwanted(
      t,
      async (_peer, _got, simulation) => {
        await simulation.createLyre({ want: 'level' }).start()
        const laptop = simulation.createLyre({ name: 'laptop', want: [] })
        laptop.set('battery', 80)
        await laptop.start()
        await simulation.sleep(3_000)
        simulation.pause(laptop, { by: 'suspend' })
      },
    )
    await simulation.run(300)
    lyre.set(key, 1, { keepMs: 60_000 })
    await stop()
    t.match(seen.texts.join(), key === 'level' ? /^$/ : /the value of other to laptop/)
  })
}

t.test('a stop does not wait for the slow handler of a call to all', async (t) => {
  const run = await begin(t, (peer) => serve(peer, lamp, { set: () => new Promise(() => {}) }))
  await settle(run)
  WORK['a call to all'].give(run.lyre)
  t.strictSame([(await run.stop()) < 100, run.seen.codes], [true, []])
})

for (const isRead of [false, true]) {
  t.test(`a paused server of all() is named unless a loop reads: ${isRead}`, async (t) => {
    const run = await begin(t, WORK['a call to all'].take, 'off')
    await settle(run)
    run.simulation.pause(run.peer)
    const replies = WORK['a call to all'].give(run.lyre)
    if (isRead) void replies[Symbol.asyncIterator]().next()
    await run.stop()
    run.simulation.resume(run.peer)
    t.match(run.seen.texts.join(), isRead ? /^$/ : /lamp\.set .*to display/)
  })
}

t.test('an exit names a burst that the answer to an earlier PING can cut off', async (t) => {
  const { simulation, lyre, seen, exit } = await begin(t, WORK['a shout'].take)
  simulation.setLinks({ latencyMs: 20 })
  await simulation.run(5_000)
  lyre.shout('ALL', 'first')
  await simulation.run(1)
  lyre.shout('ALL', new Uint8Array(40_000))
  exit(0)
  t.strictSame(seen.codes, ['work-unsent'])
})

for (const [name, after, codes] of [
  ['a message before an answered call', () => {}, []],
  ['a short message after it', (lyre) => lyre.shout('ALL', 'done'), []],
  ['a burst after it', (lyre) => lyre.shout('ALL', new Uint8Array(200_000)), ['work-unsent']],
]) {
  t.test(`an exit warns [${codes}] of ${name} (harmony.md 6.11)`, async (t) => {
    const run = await begin(t, (peer) => {
      peer.join('ALL')
      serve(peer, lamp, { set: () => true, wait: () => new Promise(() => {}) })
    })
    const { simulation, lyre, seen } = run
    await settle(run)
    await simulation.runUntil(use(lyre, lamp).set())
    await simulation.runUntil(use(lyre, lamp).set())
    lyre.shout('ALL', 'a photo follows')
    const saving = use(lyre, lamp).set(new Uint8Array(200_000))
    void use(lyre, lamp).wait().catch(Boolean)
    await simulation.runUntil(saving)

    after(lyre)
    run.exit(0)
    t.strictSame(seen.codes, codes)
  })
}

for (const [bytes, codes] of [
  [60_000, []],
  [70_000, ['work-unsent']],
]) {
  t.test(`an exit warns [${codes}] of ${bytes} bytes to a busy peer on its machine`, async (t) => {
    const run = await begin(t, (peer) => peer.stop())
    const { simulation, lyre, seen } = run
    const neighbour = lyre.createSibling()
    neighbour.join('ALL')
    await neighbour.start()
    await simulation.run(5_000)
    lyre.shout('ALL', 'first')
    await simulation.run(0)
    lyre.shout('ALL', new Uint8Array(bytes))
    run.exit(0)
    t.strictSame(seen.codes, codes)
  })
}

t.test('one warning at an exit names a value and a document', async (t) => {
  const { lyre, seen, exit } = await beginAlone(t)
  WORK['a value'].give(lyre)
  WORK['an edit of a document'].give(lyre)
  exit(0)
  t.match(seen.texts.join('\n'), /^.* the value of level, the document \S+ may be lost.*$/)
})

t.test('an exit after a block warns, because peers have replaced their connections', async (t) => {
  for (const [ms, codes] of [
    [2_000, []],
    [8_000, ['work-unsent']],
  ]) {
    const { lyre, seen, block, exit } = await begin(t, WORK['a shout'].take, 'off', 2_000)
    await block(ms)
    lyre.shout('ALL', 'hello')
    await exit(0)
    t.strictSame(seen.codes, codes, `${ms} ms`)
  }
})
