/** Each command gives the whole answer, or names the nodes that are missing. */

import t from 'tap'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../../src/libraries/services/index.ts'
import { asVisitor } from '../../../src/visitors/visitor-headers.ts'
import { lyre } from '../../support/command.ts'
import { equip, startDoors } from '../../support/fleet.ts'
import { wholeList } from '../../support/list-patterns.ts'

/** Each list, with the field of its JSON reply that has an item for each door. */
const LISTS = new Map([
  ['peers', 'peers'],
  ['peers --count 1', 'peers'],
  ['values door', 'values'],
  ['services', 'servers'],
  ['leader list', 'roles'],
  ['map list', 'maps'],
  ['feed status', 'feeds'],
])
const NO_ANSWER = 'lyre: this may be incomplete: no answer from door-1\n'

async function start(t, settings = {}) {
  const { simulation, doors } = await startDoors(t, 3, settings)
  const run = async (words, input = '') => {
    const begunAt = simulation.now
    const ended = await lyre(words.split(' '), { simulation, input })
    const json = ended.lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line))
    return { ...ended, json, tookMs: simulation.now - begunAt }
  }
  /** The nodes of later commands cannot reach the first door, while the other doors can. */
  const hideFirst = (hidden = doors[0]) => {
    const createLyre = simulation.createLyre.bind(simulation)
    simulation.createLyre = (options) => {
      const node = createLyre(options)
      simulation.partition([[node], [hidden]])
      return node
    }
  }
  return { simulation, doors, run, hideFirst }
}

t.test('a list is printed as soon as all nodes have answered', async (t) => {
  const { simulation, doors, run } = await start(t)
  await equip(simulation, doors)
  for (const [words, field] of LISTS) {
    const { code, errors, json, tookMs } = await run(`${words} --json`)
    t.match({ code, json }, { code: 0, json: wholeList([{ isComplete: true }]) }, words)
    t.same([json[0][field].length, json[0].missing, errors], [3, [], ''], words)
    t.ok(tookMs < 300, `${words} took ${tookMs} ms`)
  }
  t.ok((await run('peers --wait 3s')).tookMs >= 3_000, '--wait is the shortest time to look')
})

t.test('a list names the node that it cannot reach, and ends with 1', async (t) => {
  const { simulation, doors, run, hideFirst } = await start(t)
  await equip(simulation, doors)
  hideFirst()
  const { uuid, name, endpoint } = doors[0]
  for (const [words, field] of LISTS) {
    const { code, errors, json } = await run(`${words} --json`)
    const isAnswered = words.includes('--count')
    t.same([code, errors, json[0][field].length], [isAnswered ? 0 : 1, NO_ANSWER, 2], words)
    t.has(json[0], { isComplete: false, missing: wholeList([{ uuid, name, endpoint }]) }, words)
  }
  t.match(await run('send --peer door-1 hello'), { code: 1, errors: NO_ANSWER })
})

t.test(
  'map set and map get name a node with the map that they cannot reach, and go on',
  async (t) => {
    const { simulation, doors, run, hideFirst } = await start(t)
    const holder = simulation.createLyre({ name: 'holder', state: '/holder' })
    await simulation.runUntil(holder.start())
    await simulation.runUntil(openMap(holder, 'doors'))
    await simulation.runUntil(openMap(doors[0], 'doors', { memory: true }))
    hideFirst()
    t.has(await run('map set doors limit 5'), { code: 0, errors: NO_ANSWER })
    t.has(await run('map get doors limit'), { code: 0, text: '5', errors: NO_ANSWER })
    t.has(await run('map get doors'), { code: 1, errors: NO_ANSWER }, 'a list is incomplete')
  },
)

t.test('send and call --all reach everybody over a link that is slower than --wait', async (t) => {
  const { run } = await start(t, { links: { latencyMs: 400 } })
  const sent = await run('send --group DOORS --wait 1s hello')
  t.has(sent, { code: 0, text: 'door-1, door-2, door-3 have read it' })
  const { code, lines } = await run('call door.lock --all')
  t.same([code, lines.toSorted()], [0, ['door-1  locked', 'door-2  locked', 'door-3  locked']])
})

t.test('send serves the others and ends with 1 if it cannot reach a member', async (t) => {
  const { doors, run, hideFirst } = await start(t)
  hideFirst()
  const { code, errors, json } = await run('send --group DOORS --json hello')
  t.equal(code, 1)
  t.match(errors, 'the message was not sent to door-1, which cannot be reached')
  t.has(json[0], {
    count: 2,
    confirmed: 2,
    isComplete: false,
    missing: wholeList([{ name: 'door-1' }]),
  })
  doors[1].join('LAMPS')
  t.has(await run('send --group LAMPS hello'), { code: 0, errors: '' }, 'only members matter')
})

t.test('call --all ends with 1 if a call fails, or a node cannot be reached', async (t) => {
  const { doors, run, hideFirst } = await start(t)
  for (const door of doors) {
    const test = () => (door === doors[1] ? Promise.reject(new Error('jammed')) : 'fine')
    serve(door, defineService('bolt'), { test })
  }
  const failed = await run('call bolt.test --all')
  t.same([failed.code, failed.lines.length], [1, 2])
  t.match(failed.errors, /door-2.*jammed/)
  hideFirst()
  const { code, json } = await run('call door.lock --all --json')
  t.equal(code, 1)
  t.same(json.map(({ name, value, event }) => `${name} ${value ?? event}`).sort(), [
    'door-1 error',
    'door-2 locked',
    'door-3 locked',
  ])
  t.match(await run('call door.lock --all --peer door-2'), {
    code: 2,
    errors: 'exclude each other',
  })
})

t.test('call tells a person that it has left out other servers', async (t) => {
  const { simulation, doors, run } = await start(t)
  const called = []
  for (const door of doors.slice(0, 2))
    serve(door, defineService('valve'), { flush: () => void called.push(door.name) })

  const { code, errors } = await lyre(['call', 'valve.flush'], { simulation, isWatched: true })
  const other = called[0] === 'door-1' ? 'door-2' : 'door-1'
  t.equal(code, 0)
  t.match(errors, `only to ${called[0]}, and not to ${other}: choose with --peer NAME`)
  t.has(await run('call valve.flush'), { code: 0, errors: '' }, 'a script may want any server')
})

t.test('call names the peer that answered, also after another one has refused', async (t) => {
  const { simulation, doors, run } = await start(t)
  const [first, second] = doors
  const who = defineService('who')
  const serving = serve(first, who, { name: () => first.name })
  const answerOf = ({ uuid, name }) => [{ reply: 'value', value: name, uuid, name }]
  t.same((await run('call who.name --json')).json, answerOf(first))
  t.has(await run('call who.name'), { text: 'door-1', errors: '' }, 'a script sees only the result')
  const watched = await lyre(['call', 'who.name'], { simulation, isWatched: true })
  t.has(watched, { text: 'door-1', errors: 'lyre: door-1 answered\n' })
  first.channel('lyre/calls').once('enter', () =>
    first.clock.defer(() => {
      serving.stop()
      first.clock.schedule(500, () => serve(second, who, { name: () => second.name }))
    }),
  )
  t.same((await run('call who.name --json')).json, answerOf(second))
})

t.test('a script behind pipe gets a complete answer to its only question', async (t) => {
  const { run, hideFirst } = await start(t)
  const ask = async (question) => (await run('pipe', `${JSON.stringify(question)}\n`)).json
  const replyOf = async (question) => (await ask(question)).find(({ reply }) => reply)
  for (const [subcommand, field] of [
    ['peers', 'peers'],
    ['values', 'values'],
    ['services', 'servers'],
  ]) {
    const reply = await replyOf({ [subcommand]: true, complete: true })
    t.same([reply[field].length, reply.isComplete], [3, true], subcommand)
    const warning = (await ask({ [subcommand]: true })).find(({ event }) => event === 'warning')
    t.match(warning, { code: 'list-incomplete', text: 'add "complete":true' }, subcommand)
  }
  hideFirst()
  t.has(await replyOf({ synced: true, group: 'DOORS' }), {
    reply: 'synced',
    isComplete: false,
    missing: wholeList([{ name: 'door-1' }]),
  })
})

t.test('send does not take its answers to other peers for confirmations', async (t) => {
  const { simulation, doors, run } = await start(t)
  const [late, watcher] = ['late', 'watcher'].map((name) => simulation.createLyre({ name }))
  watcher.watchStatus()
  await simulation.runUntil(watcher.start())
  late.join('DOORS')
  simulation.schedule(3_000, () => void late.start())
  simulation.observe({
    action: ({ action }) => action.type === 'shout' && simulation.partition([[doors[0]]]),
  })
  const { code, json } = await run('send --group DOORS --count 4 --wait 30s --json hi')
  t.equal(code, 1)
  t.has(json[0], { count: 4, confirmed: 3 })
})

t.test('send does not miss a lyre watch that only looks at all groups', async (t) => {
  const { simulation, run, hideFirst } = await start(t)
  const watcher = simulation.createLyre(asVisitor({}, true))
  watcher.join('DOORS')
  await simulation.runUntil(watcher.start())
  await simulation.run(3_000)
  hideFirst(watcher)
  t.has(await run('send --group DOORS hi'), { code: 0, errors: '' })
})

t.test('an unreachable bystander delays no command for one peer or one map', async (t) => {
  const { simulation, run, hideFirst } = await start(t)
  const holder = simulation.createLyre({ name: 'holder', state: '/holder' })
  await simulation.runUntil(openMap(holder, 'site'))
  await simulation.run(3_000)
  hideFirst()
  for (const words of ['send --peer door-2 hi', 'call --peer door-2 door.lock', 'map get site']) {
    const { errors, tookMs } = await run(words)
    t.notMatch(errors, /door-1/, words)
    t.ok(tookMs < 1_000, `${words} took ${tookMs} ms`)
  }
})

t.test('pipe doubts a late snapshot only if its items have yet to arrive', async (t) => {
  const { run } = await start(t)
  const isDoubted = async (type) => {
    const { json } = await run('pipe', `{"waitForPeers":9,"timeoutMs":3000}\n{"${type}":true}\n`)
    t.ok(json.some(({ reply }) => reply === type))
    return json.some(({ code }) => code === 'list-incomplete')
  }
  t.notOk(await isDoubted('peers'))
  t.ok(await isDoubted('services'))
})
