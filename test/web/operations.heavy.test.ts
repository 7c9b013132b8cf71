/** The commands of the view Operate, in virtual time. */

import t from 'tap'
import { openFeed } from '../../src/libraries/feeds/index.ts'
import { publish } from '../../src/libraries/files/index.ts'
import { vote } from '../../src/libraries/leaders/index.ts'
import { callContext, defineService, serve } from '../../src/libraries/services/index.ts'
import { readArguments, show } from '../../web/server/operations/value-texts.ts'
import { Tabs } from '../../web/server/tabs/tabs.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes } from '../support/simulation.ts'

/** A tab of the node `host`. Its peer ada serves a pump. */
async function start(t, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'host', group: 'G' }, { name: 'ada' })
  const [host, ada] = nodes
  const story = []
  serve(ada, defineService('pump'), {
    echo: (...args) => story.push('echo') && args,
    rest() {},
    fail: () => Promise.reject(Object.assign(new Error('no water'), { code: 'dry' })),
    hang: () =>
      new Promise(() =>
        callContext().signal.addEventListener('abort', () => story.push('cancelled')),
      ),
    async *count(end) {
      try {
        for (let count = 1; count <= end; count++) yield count
      } finally {
        story.push('closed')
      }
    },
  })

  const tabs = new Tabs({
    clock: host.clock,
    lyre: host,
    peersMax: 1,
    viewModel: () => ({}),
    ...options,
  })
  t.teardown(() => tabs.close())

  const replies = new Map()
  const tab = { stream: '', count: 0, isAwake: true }
  const post = (commands) => {
    const place = { tab: 'a', isNew: true, stream: tab.stream, first: tab.count + 1 }
    tab.count = tabs.handlePost({ ...place, attempt: 0, seen: replies.size, commands })
    return tab.count
  }
  tabs.addStream((event) => {
    const { stream, line } = JSON.parse(event.slice('data:'.length))
    if (line) replies.set(line.to, line.error ?? line.result)
    else if (tab.stream && tab.isAwake) post([])
    tab.stream ||= stream
  })

  const ask = async (command) => {
    const to = post([command])
    await simulation.runUntil(() => replies.has(to))
    return replies.get(to)
  }
  const invoke = (method, fields) => ({
    invoke: { id: 1, service: 'pump', method, args: [], ...fields },
  })

  return { simulation, tabs, host, ada, story, tab, post, ask, invoke }
}

t.test('a call has a result, no result, or an error', async (t) => {
  const { ada, ask, invoke } = await start(t)
  t.same(await ask(invoke('echo', { args: ['20', 'north'], node: ada.uuid })), {
    step: 'result',
    value: { text: '[20,"north"]' },
  })
  t.same(await ask(invoke('rest')), { step: 'result', value: null })
  t.match(await ask(invoke('fail')), { code: 'dry', reason: 'no water' })
})

t.test('an argument that looks like a mistake is sent only after a confirmation', async (t) => {
  const { story, ask, invoke } = await start(t)
  t.match(await ask(invoke('echo', { args: ['False'] })), {
    doubts: wholeList([/argument 1 .*lower case/]),
  })
  t.same(story, [])
  t.match(await ask(invoke('echo', { args: ['False'], isConfirmed: true })), { step: 'result' })
})

t.test('a stream gives a value for each question, until it ends or is cancelled', async (t) => {
  const { simulation, story, ask, invoke } = await start(t)
  t.same(
    [
      await ask(invoke('count', { args: ['2'] })),
      await ask({ nextOf: 1 }),
      await ask({ nextOf: 1 }),
    ],
    [
      { step: 'value', value: { text: '1' } },
      { step: 'value', value: { text: '2' } },
      { step: 'end' },
    ],
  )
  await ask(invoke('count', { args: ['1e9'] }))
  await ask({ cancelCall: 1 })
  await simulation.run(1_000)
  t.same(story, ['closed', 'closed'])
})

t.test('eight calls can hang, until each is cancelled or the tab has gone', async (t) => {
  const { simulation, story, tab, post, ask, invoke } = await start(t)
  for (let id = 1; id <= 8; id++) post([invoke('hang', { id })])
  t.match(await ask(invoke('hang', { id: 9 })), { text: /8 calls are open/ })
  await simulation.run(60_000)
  await ask({ cancelCall: 3 })
  await simulation.run(1_000)
  t.equal(story.length, 1)
  tab.isAwake = false
  await simulation.run(40_000)
  t.equal(story.length, 8)
})

t.test('the services of the node that serves the page can be called, too', async (t) => {
  const { simulation, host, ask, invoke } = await start(t)
  serve(host, defineService('pump'), { echo: () => 'own' })
  t.match(await ask(invoke('echo', { node: host.uuid })), { value: { text: 'own' } })
  await simulation.run(2_000)
  t.same(
    host.peers().map(({ name }) => name),
    ['ada'],
  )
})

t.test('a page that only shows lists everything, and refuses each action', async (t) => {
  const dismiss = () => t.fail('it was dismissed')
  const { simulation, host, ada, story, ask, invoke } = await start(t, { peersMax: 0, dismiss })
  simulation.disk(ada).writeFile('/plan.txt', 'water')
  const { id } = await simulation.runUntil(publish(ada, 'G', ['/plan.txt']))
  for (const node of [host, ada]) {
    const feed = await simulation.runUntil(openFeed(node, 'climate', { memory: true }))
    node.on('warning', () => {})
    await simulation.runUntil(feed.append(21))
  }
  const voter = simulation.createLyre({ name: 'voter', state: '/state' })
  await simulation.runUntil(voter.start())
  void vote(voter, 'watering', { voters: ['voter', 'other'] })

  const first = await ask({ overview: true })
  await simulation.run(3_000)
  t.match(
    { ...first, ...(await ask({ overview: true })) },
    {
      services: wholeList([
        {
          name: 'pump',
          nodes: wholeList([{ name: 'ada', methods: ['count', 'echo'] }]),
        },
      ]),
      offers: wholeList([{ id, name: 'plan.txt', from: 'ada', bytes: 5 }]),
      roles: wholeList([{ role: 'watering', missing: wholeList(['other']) }]),
      feeds: wholeList([{ name: 'climate', node: 'host', entries: 1 }, { node: 'ada' }]),
    },
  )

  const offer = { id, group: 'G' }
  t.same(await ask({ offerFiles: offer, search: 'PLAN' }), {
    files: [{ name: 'plan.txt', bytes: 5 }],
    count: 1,
  })

  for (const command of [invoke('echo'), { download: offer }, { dismiss: '*' }]) {
    t.match(await ask(command), { text: /only shows.*--peers-max/ })
  }
  t.same(story, [])
})

t.test('a server with readOnly refuses a tab that sends its own commands', async (t) => {
  const { simulation, tabs, story, ask, invoke } = await start(t, { isReadOnly: true })
  await ask({ start: { name: 'wall' } })
  const served = { serve: { name: 'pump', methods: {} } }
  for (const command of [invoke('echo'), { download: { id: 'a', group: 'G' } }, served])
    t.match(await ask(command), { text: /--read-only/ })
  t.same(story, [])
  await simulation.runUntil(tabs.close())
})

t.test('a tab that is a version behind gets the files of the latest one', async (t) => {
  const { simulation, ada, ask } = await start(t)
  simulation.disk(ada).writeFile('/log', 'one')
  const share = await simulation.runUntil(publish(ada, 'G', ['/log']))
  const offer = { id: share.id, group: 'G', name: 'log', from: 'ada' }
  await ask({ overview: true })
  simulation.disk(ada).writeFile('/log', 'one, two')
  await simulation.run(5_000)
  t.match(await ask({ offerFiles: offer }), { files: wholeList([{ bytes: 8 }]) })
  t.match(await ask({ download: offer, file: 'log' }), /^[0-9a-f]{32}$/)
  t.match(await ask({ download: { ...offer, from: 'bob' } }), { text: /not offered any more/ })
})

t.test('a simulated run refuses each action', async (t) => {
  const { ask, invoke } = await start(t, { lyre: undefined })
  for (const command of [invoke('echo'), { download: { id: 'a', group: 'G' } }]) {
    t.match(await ask(command), { text: /simulation/ })
  }
})

t.test('curly quotes become plain ones only where they stand for JSON', async (t) => {
  const words = ['{“on”:true}', '„ja“', 'say “hello”', '"say “hello”"', '{"base64":"AQ=="}']
  t.same(readArguments(words, 1_000), {
    args: [{ on: true }, 'ja', 'say “hello”', 'say “hello”', Buffer.of(1)],
    doubts: [],
  })
})

t.test('a long result is cut and says so, and a large integer keeps its digits', async (t) => {
  for (const value of ['x'.repeat(1e6), Array(1e5).fill({ a: 1 }), { photo: Buffer.alloc(1e6) }]) {
    const { text, note } = show(value)
    t.same([text.length, note.includes('only the beginning')], [10_001, true])
  }
  t.match(show(Buffer.alloc(1e6, 10)), { text: /^0a( 0a){63}$/, note: /^1,000,000 bytes/ })
  t.match(show({ serial: 2n ** 200n }).text, String(2n ** 200n))
})
