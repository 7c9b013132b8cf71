/** The rule of a stop: peers get the work of a program, or one warning names it with its line. */

import t from 'tap'
import { Doc } from 'yjs'
import { watchLogs } from '../../../../src/index.ts'
import { shareYjs } from '../../../../src/libraries/documents/yjs.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { defineService, serve, use } from '../../../../src/libraries/services/index.ts'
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
  },
  'an entry of a feed': {
    take: async (peer, got) => void (await openFeed(peer, 'log')).read(got),
    give: async (lyre) => void (await openFeed(lyre, 'log')).append(1),
    warning: 'feed-unfetched',
  },
  'a shout': {
    take: (peer, got) => peer.on('shout', got).join('ALL'),
    give: (lyre) => lyre.shout('ALL', 'hello'),
    warning: 'shout-early',
  },
  'a shout in a channel': {
    take: (peer, got) => peer.channel('acme').on('message', got),
    give: (lyre) => lyre.channel('acme').shout('hello'),
    warning: 'shout-early',
  },
  'a whisper': {
    take: (peer, got) => peer.on('whisper', got),
    give: (lyre, peer) => lyre.whisper(peer.uuid, 'hello'),
    warning: 'shout-early',
  },
}

/** Starts a node beside a peer that has run for a while, and collects the warnings with a line. */
async function begin(t, take = () => {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'display', state: 'display' })
  const seen = { hasArrived: false, codes: [] }
  const got = () => void Object.assign(seen, { hasArrived: true })
  await simulation.runUntil(Promise.resolve(take(nodes[0], got)))
  await simulation.run(5_000)

  const lyre = simulation.createLyre({ state: 'sensor', want: [], log: { level: 'info' } })
  lyre.on('warning', ({ code, text }) => {
    seen.codes.push(/\(at .*unsent-work\.test\.ts:\d+:\d+\)$/.test(text) ? code : text)
  })
  await lyre.start()
  async function stop() {
    const beganAt = simulation.now
    await simulation.runUntil(lyre.stop())
    return simulation.now - beganAt
  }
  return { simulation, lyre, peer: nodes[0], seen, stop }
}

for (const [name, { take, give, warning }] of Object.entries(WORK)) {
  t.test(`${name} right before the stop of a young node arrives, or is named`, async (t) => {
    const { simulation, lyre, peer, seen, stop } = await begin(t, take)
    await simulation.runUntil(Promise.resolve(give(lyre, peer)))
    await stop()
    await simulation.run(1_000)
    t.same(seen.codes, seen.hasArrived ? [] : [warning])
  })
}

for (const name of ['a value', 'an edit of a document']) {
  t.test(`${name} of a young node that finds nobody is named`, async (t) => {
    const { simulation, lyre, peer, seen, stop } = await begin(t)
    await simulation.runUntil(peer.stop())
    lyre.logLevel = 'off'
    WORK[name].give(lyre)
    t.ok((await stop()) <= 1_000)
    t.same(seen.codes, ['work-unsent'])
  })

  t.test(`${name} is not named if its peer has got it and left`, async (t) => {
    const { simulation, lyre, peer, seen, stop } = await begin(t, WORK[name].take)
    lyre.logLevel = 'off'
    WORK[name].give(lyre)
    await simulation.runUntil(() => seen.hasArrived)
    await simulation.runUntil(peer.stop())
    await stop()
    t.same(seen.codes, [])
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
      t.same([seen.codes, ms < 100], isPaused ? [['work-unsent'], false] : [[], true])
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
  t.same(seen.codes, [])
})

t.test('a lone node that has searched neither waits nor warns', async (t) => {
  const { simulation, lyre, peer, seen, stop } = await begin(t)
  await simulation.runUntil(peer.stop())
  lyre.set('level', 1, { keepMs: 60_000 })
  await simulation.run(4_000)
  t.same([await stop(), seen.codes], [0, []])
})
