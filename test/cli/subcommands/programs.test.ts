/** `lyre output` and `lyre restart`, with simulated updaters. */

import t from 'tap'
import { shortLabelOf } from '../../../cli/subcommands/programs/targets.ts'
import { Simulation } from '../../../sim/index.ts'
import { journalFlags, parseJournal } from '../../../src/fleet/systemd/journal.ts'
import { servePrograms } from '../../../src/fleet/updater/program-server.ts'
import { text } from '../../../src/index.ts'
import { updates } from '../../../src/libraries/files/index.ts'
import { callCommand, ended, lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { household } from '../../support/rights.ts'

const VISITOR = { 'lyre-visitor': 'yes' }
const READ = { id: 1, type: 'read', program: '', count: 9, follow: true }
const RESTART = { id: 2, type: 'restart', program: '' }

/** Serves programs that have printed `texts`, one in each batch. */
function serve(node, { app = 'app', names = [''], texts = ['one', 'two'], ...overrides } = {}) {
  const seen = { restarts: [] as string[], signals: [] as AbortSignal[], takenCount: 0 }
  servePrograms(node, {
    app,
    names,
    isOnTrial: () => false,
    restart: async (name) => void seen.restarts.push(name),
    async *read(_, { count, follow, after }, signal) {
      seen.signals.push(signal)
      for (const one of texts.slice(after === undefined ? -count : texts.indexOf(after) + 1)) {
        seen.takenCount++
        yield { lines: [{ time: 5_000, source: 'program', text: await one }], position: one }
      }
      if (follow) await new Promise(() => {})
    },
    ...overrides,
  })
  return seen
}

/** A network with one shared key. */
async function fleet(t) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const networkKey = await simulation.createNetworkKey()
  const createLyre = (options) => simulation.createLyre({ ...options, networkKey })
  const sealed = {
    get now() {
      return simulation.now
    },
    schedule: simulation.schedule.bind(simulation),
    runUntil: simulation.runUntil.bind(simulation),
    createLyre,
  }
  const given = { simulation: sealed as never }
  const start = (name, options: object = { headers: VISITOR }) => {
    const node = createLyre({ name, ...options })
    node.join('FLEET')
    void node.start()
    return node
  }
  return { simulation, given, start, command: (line) => lyre(line.split(' '), given) }
}

/**
 * Sends requests without the command.
 * @returns the replies, including later ones.
 */
async function ask(simulation, node, updater, ...requests) {
  const replies: unknown[] = []
  const channel = node.channel('lyre/programs')
  channel.on('message', ({ content }) => replies.push(JSON.parse(text(content[0]))))
  await simulation.run(2_000)
  for (const request of requests) channel.send(updater.uuid, JSON.stringify(request))
  await simulation.run(500)
  return replies
}

const withoutTimes = ({ lines }) => lines.map((line) => line.replace(/^\S+ \d\d:\d\d:05 /, ''))

t.test('output shows all programs, or those of a machine, an application or a name', async (t) => {
  const { start, command } = await fleet(t)
  serve(start('pi-2'))
  serve(start('pi-1'))
  serve(start('pi-1'), { app: 'shop', names: ['door', 'light'] })
  const all = await command('output --lines 1')
  const expected = ['pi-1/app', 'pi-1/shop@door', 'pi-1/shop@light', 'pi-2/app'].map(
    (name) => `${name}: two`,
  )
  t.has(all, { code: 0, errors: '' })
  t.same(withoutTimes(all), expected)
  t.same(
    withoutTimes(await command('output pi-1/shop pi-2 --lines 1 --group FLEET')),
    expected.slice(1),
  )
  t.same(withoutTimes(await command('output pi-1/door')), [
    'pi-1/shop@door: one',
    'pi-1/shop@door: two',
  ])
  t.match(await command('output pi-2/door'), { code: 1, errors: /no program.*has: pi-2\/app/ })
  t.match(await command('output --group BARN --follow'), { code: 1, errors: /no machine.*BARN/ })
})

t.test('control characters do not reach the terminal, and JSON has the exact text', async (t) => {
  const { start, command } = await fleet(t)
  const printed = '\x1b[31mred\x1b[0m\x1b[2J\r\nnext'
  serve(start('pi'), { texts: [printed] })
  t.same(withoutTimes(await command('output')), ['pi/app: red\\u001b[2J\\u000d', 'pi/app: next'])
  t.same(JSON.parse((await command('output --json')).text), {
    event: 'output',
    time: 5_000,
    machine: 'pi',
    app: 'app',
    program: 'app',
    source: 'program',
    text: printed,
  })
})

t.test('a machine that is off or has an old updater is named, and fails the command', async (t) => {
  const { simulation, start, command } = await fleet(t)
  serve(start('pi'))
  updates(start('old'), 'FLEET', { to: '/opt', packages: ['app'] })
  start('plain-fetch')
  const off = start('off/app', { state: '/state' })
  await simulation.run(3_000)
  simulation.crash(off)
  await simulation.run(60_000)

  t.match(await command('output'), {
    code: 1,
    text: /pi\/app: two/,
    errors: /^lyre: old: .*too old.*\nlyre: off is missing.*\n$/,
  })
  t.match(await command('output pi off'), { code: 1, text: /two/, errors: /no updater of off/ })
  t.match(await command('restart old/door'), { code: 1, errors: /too old/ })
  t.has(await command('output pi'), { code: 0, errors: '' })
})

for (const downMs of [2_000, 60_000]) {
  t.test(`--follow goes on where it was when a machine returns after ${downMs} ms`, async (t) => {
    const { simulation, start, given } = await fleet(t)
    const first = start('pi')
    serve(first)
    const command = callCommand(t, ['output', 'pi', '--follow'], given)
    simulation.schedule(10_000, () => simulation.crash(first))
    simulation.schedule(10_000 + downMs, () => serve(start('pi'), { texts: ['one', 'two', 'new'] }))
    simulation.schedule(90_000, () => command.process.kill('SIGINT'))

    const result = await ended(command)
    t.same(withoutTimes(result), ['pi/app: one', 'pi/app: two', 'pi/app: new'])
    t.match(result, { code: 0, errors: /has connected\n$/ })
    t.equal(result.errors.includes('has left'), downMs === 60_000)
  })
}

t.test('restart takes exactly one program, and says why it fails (programs.md 3.1)', async (t) => {
  const { start, command } = await fleet(t)
  const shop = serve(start('pi'), { app: 'shop', names: ['door', 'light'] })
  const busy = serve(start('busy'), { isOnTrial: () => true } as never)
  serve(start('bad'), { restart: () => Promise.reject(new Error('ended\nno sensor')) } as never)
  serve(start('stuck'), { restart: () => new Promise(() => {}) } as never)

  t.match(await command('restart pi'), { code: 1, errors: /Name one: pi\/shop@door, / })
  t.match(await command('restart pi/door'), { code: 0, text: /pi\/shop@door runs again/ })
  t.match(await command('restart busy'), { code: 1, errors: /after the deploy/ })
  t.match(await command('restart bad'), { code: 1, errors: /ended\n {2}no sensor/ })
  t.match(await command('restart stuck'), { code: 1, errors: /not answered for 5 min/ })
  t.same([shop.restarts, busy.restarts], [['door'], []])
})

t.test('reads wait for their reader, are limited, and end (programs.md 2.1, 2.3)', async (t) => {
  const { simulation, start } = await fleet(t)
  const pi = start('pi')
  const seen = serve(pi)
  const laptop = start('laptop')
  const reads = Array.from({ length: 65 }, (_, id) => ({ ...READ, id }))
  const replies = await ask(simulation, laptop, pi, ...reads, null, {
    ...RESTART,
    id: 99,
    program: 'ssh',
  })
  t.match(JSON.stringify(replies), /too many readers.*no such program/)
  t.equal(seen.takenCount, 64)

  void laptop.stop()
  await simulation.run(2_000)
  t.ok(seen.signals.every(({ aborted }) => aborted))
})

t.test('tabs, bridges and open networks get nothing (programs.md 1.1, 1.2)', async (t) => {
  const { simulation, start } = await fleet(t)
  const pi = start('pi')
  const seen = serve(pi)
  for (const header of ['lyre-browser', 'lyre-bridged']) {
    const node = start(header, { headers: { [header]: 'site' } })
    t.same(await ask(simulation, node, pi, READ, RESTART), [])
  }
  t.same(seen.restarts, [])

  const open = simulation.createLyre()
  const stranger = simulation.createLyre()
  serve(open)
  await simulation.runUntil(Promise.all([open.start(), stranger.start()]))
  t.same(await ask(simulation, stranger, open, READ, RESTART), [])
  t.match(await lyre(['output'], { simulation }), { code: 2, errors: /sealed network/ })
})

t.test('a device needs the right update, also for each later line (programs.md 1.3)', async (t) => {
  const rules = ['ci update app', 'door update other', 'tab update *']
  const { simulation, node, laptop, change } = await household(t, ['pi', 'ci', 'door'], rules)
  const pi = await node('pi')
  let print = (_: string) => {}
  const later = new Promise((resolve) => {
    print = resolve
  })
  const seen = serve(pi, { texts: [later as never] })
  const refusal = { error: /lyre allow \w+ update app/, lines: undefined }
  t.match(
    await ask(simulation, await node('door'), pi, READ, RESTART),
    wholeList([refusal, refusal]),
  )

  const tab = laptop.createSibling({ via: 'tab' })
  void tab.start()
  t.same(await ask(simulation, tab, pi, READ, RESTART), [])
  t.same(seen.restarts, [])

  const replies = await ask(simulation, await node('ci'), pi, READ, RESTART)
  await change('-ci update app')
  print('secret')
  await simulation.run(500)
  t.match(replies, wholeList([{ id: 2, error: undefined }, refusal]))
})

t.test('a position in the journal counts only in its own boot (programs.md 2.2)', async (t) => {
  const query = { unit: 'app.service', bootId: 'now', count: 7, follow: false }
  const flags = (after?: string) => journalFlags({ ...query, after }).join(' ')
  t.match(flags(), /--boot .* --lines=7$/)
  t.match(flags('now s=1'), /--no-tail --after-cursor=s=1$/)
  t.match(flags('before s=1'), /--no-tail$/)
})

t.test('journal entries may be split, binary, or dated backwards', async (t) => {
  async function* chunks() {
    yield '{"MESSAGE":[104,7,255],"_PID":"9","__REALTIME_'
    yield 'TIMESTAMP":"9000"}\n{"MESSAGE":"Failed","_PID":"1","__REALTIME_TIMESTAMP":"1500","_BOOT_ID":"b","__CURSOR":"c"}\n'
  }
  t.same((await parseJournal(chunks()).next()).value, {
    lines: [
      { time: 9, source: 'program', text: 'h\x07\ufffd' },
      { time: 1, source: 'systemd', text: 'Failed' },
    ],
    position: 'b c',
  })
})

t.test('a program of the project is labelled like its node', async (t) => {
  const program = { peer: { name: 'pi' } as never, app: 'shop', name: 'cam' }
  t.equal(shortLabelOf(program, 'shop'), 'pi/cam')
  t.equal(shortLabelOf(program, 'farm'), 'pi/shop@cam')
})
