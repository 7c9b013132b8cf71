/** --peer, and the order of lists, in all subcommands that have them. */

import { once } from 'node:events'
import t, { type Test } from 'tap'
import { matchesPeer } from '../../../src/base/peer-words.ts'
import { sorted } from '../../../src/base/sort-order.ts'
import type { Lyre } from '../../../src/index.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { whileLeader } from '../../../src/libraries/leaders/index.ts'
import { defineService, serve } from '../../../src/libraries/services/index.ts'
import { callCommand, type Given, lyre, network } from '../../support/command.ts'
import { startNodes } from '../../support/simulation.ts'

/**
 * Three nodes that start in the wrong order. Each has two of everything, also in the wrong order.
 */
async function startPis(t: Test) {
  const names = ['pi-10', 'pi-3', 'pi-2']
  const { simulation, nodes } = await startNodes(t, ...names.map((name) => ({ name })))
  for (const node of nodes) {
    for (const thing of ['x10', 'x9']) {
      node.join(thing)
      node.set(thing, 1)
      serve(node, defineService(thing), { m10: () => node.name, m9: () => node.name })
      await simulation.runUntil(openFeed(node, thing, { memory: true }))
    }
    const work = ({ signal }) => once(signal, 'abort')
    void whileLeader(node, `role-of-${node.name}`, work, { voters: 'none' })
  }
  const run = (args: readonly string[], variables: Given['variables'] = {}) =>
    lyre(args, { simulation, variables })
  return { run, simulation, pi10: nodes[0] as Lyre }
}

const LISTS = [['peers'], ['values'], ['services'], ['feed', 'status'], ['leader', 'list']]

function pisIn(text: string): string[] {
  return [...new Set(text.match(/pi-\d+/g))]
}

t.test('texts are sorted as in a dictionary, and numbers by their value', async (t) => {
  const texts = ['ada', 'Bob', 'carol', 'Émile', 'eve', 'pi-02', 'pi-2', 'pi-10']
  t.same(sorted(texts.toReversed()), texts)
})

t.test('a peer is called by its name, its stable id, or digits of its uuid', async (t) => {
  const uuid = '4f1c2a'.padEnd(32, '0')
  const id = 'b'.repeat(32)
  const peer = { name: 'bob', uuid, headers: { 'X-LYRE-ID': id } }
  for (const word of ['bob', uuid, id, '4f1c2a', 'bob#4f1c2a']) t.ok(matchesPeer(peer, word), word)
  for (const word of ['bo', '4f1c2', 'eve#4f1c2a', 'bbbbbb']) t.notOk(matchesPeer(peer, word), word)
})

t.test('the name of a machine includes its programs only in what is shown', async (t) => {
  const names = ['pi-3', 'pi-3/player', 'pi-30/player']
  const { simulation } = await startNodes(t, ...names.map((name) => ({ name })))
  const { text } = await lyre(['peers', '--peer', 'pi-3', '--json'], { simulation })
  t.same(
    JSON.parse(text).peers.map(({ name }) => name),
    ['pi-3', 'pi-3/player'],
  )
  t.notOk(matchesPeer({ name: 'pi-3/player' }, 'pi-3'))
})

t.test('each list is sorted, and --peer narrows it', async (t) => {
  const { run, pi10 } = await startPis(t)
  for (const subcommand of LISTS) {
    for (const form of [[], ['--json']]) {
      const { text } = await run([...subcommand, ...form])
      t.same(pisIn(text), ['pi-2', 'pi-3', 'pi-10'], [...subcommand, ...form].join(' '))
      if (subcommand[0] !== 'leader') t.same([...new Set(text.match(/\bx\d+/g))], ['x9', 'x10'])
    }
    const some = await run([...subcommand, '--peer', pi10.uuid.slice(0, 6), '--peer', 'pi-2'])
    t.same(pisIn(some.text), ['pi-2', 'pi-10'])
    t.match(await run([...subcommand, '--peer', 'eve']), { code: 0, errors: 'eve' })
  }
  t.match((await run(['services'])).text, 'm9, m10')
  t.same(pisIn((await run(['values'], { LYRE_VALUES_PEER: 'pi-3,pi-2' })).text), ['pi-2', 'pi-3'])
  t.match((await run(['values', 'y', '--peer', 'pi-2'])).errors, 'no peer called pi-2 has a value')
})

t.test(
  'an empty list says which peers are here, and a list waits for those that are slow',
  async (t) => {
    const { run, simulation } = await startPis(t)
    t.match((await run(['values', 'y'])).errors, 'has a value of y. Here: pi-2, pi-3, pi-10')
    simulation.setLinks({ latencyMs: 800 })
    for (const subcommand of LISTS) {
      for (const flags of [[], ['--peer', 'pi-2']]) {
        const { text, errors } = await run([...subcommand, ...flags])
        t.same([pisIn(text).includes('pi-2'), errors], [true, ''])
        // A command that leaves while its links are renewed looks crashed, so the next names it.
        await simulation.run(60_000)
      }
    }
  },
)

t.test('send and call find one peer in the same way', async (t) => {
  const { run, pi10 } = await startPis(t)
  for (const subcommand of [
    ['send', 'hi'],
    ['call', 'x9.m9'],
  ]) {
    t.match(await run([...subcommand, '--peer', pi10.uuid.slice(0, 6)]), { code: 0, text: 'pi-10' })
    t.match(await run([...subcommand, '--peer', 'eve']), {
      code: 1,
      errors: 'eve is not here. Here: pi-2, pi-3, pi-10',
    })
  }
  for (const [flags, variables] of [
    [['--to', 'pi-2'], { LYRE_SEND_PEER: 'pi-3' }],
    [['--peer', 'pi-2'], { LYRE_SEND_TO: 'pi-3' }],
    [['--peer', 'pi-2', '--to', 'pi-2'], {}],
    [[], { LYRE_SEND_TO: 'pi-2' }],
  ] as const) {
    t.equal((await run(['send', 'hi', ...flags], variables)).text, 'pi-2 has read it')
  }
})

t.test('an entry for a uuid goes to that reader, also if it has no name', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'valve' }, {})
  for (const node of nodes) {
    const feed = await simulation.runUntil(openFeed(node, 'orders', { memory: true }))
    const entries: unknown[] = []
    feed.read(({ to, value }) => void entries.push([to, value])).catch(() => {})
    const args = ['feed', 'append', 'orders', 'open', '--memory', '--confirm', '--peer', node.uuid]
    t.match(await lyre(args, { simulation }), { code: 0 })
    t.same(entries, [[node.name, 'open']])
  }
})

t.test('--peer narrows what watch and values --watch show', async (t) => {
  const node = await network()
  const all = callCommand(t, ['values', '--watch', '--json', ...node])
  const watchers = [['watch'], ['values', '--watch']].map((subcommand) =>
    callCommand(t, [...subcommand, '--peer', 'ada', ...node]),
  )
  callCommand(t, ['set', 'door', 'shut', '--name', 'bob', ...node])
  await all.next('shut')
  callCommand(t, ['set', 'door', 'open', '--name', 'ada', ...node])
  for (const watcher of watchers) {
    await watcher.next('door  open')
    t.notMatch(watcher.lines.items.join(), 'bob')
  }
})

t.test('watch and values --watch leave out the keys and groups of the libraries', async (t) => {
  const flags = await network()
  const watchers = [['watch'], ['values', '--watch']].map((subcommand) =>
    callCommand(t, [...subcommand, ...flags]),
  )
  const ada = callCommand(t, ['pipe', '--group', 'lyre/inner', ...flags])
  ada.type('{"set":"lyre/inner","value":1}')
  ada.type('{"set":"door","value":"open"}')
  for (const watcher of watchers) await watcher.next('door  open')
  ada.type('{"set":"door","value":"shut"}')
  for (const watcher of watchers) {
    await watcher.next('door  shut')
    t.notMatch(watcher.lines.items.join(), 'lyre/')
  }
})
