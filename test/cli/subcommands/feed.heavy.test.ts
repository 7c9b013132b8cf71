/** `lyre feed`. */

import { readdirSync, readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { PassThrough, Writable } from 'node:stream'
import t from 'tap'
import { call } from '../../../cli/program.ts'
import { Simulation } from '../../../sim/index.ts'
import { UsageError } from '../../../src/index.ts'
import { devices } from '../../../src/libraries/devices/index.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { callCommand, lyre, network } from '../../support/command.ts'
import { simulatedDevices } from '../../support/devices.ts'
import { wholeList } from '../../support/list-patterns.ts'

const STATE = ['--state', '/state']

function simulate(t, seed = 1) {
  const simulation = new Simulation({ seed })
  t.teardown(() => simulation.stop())

  /** The simulation, with all new nodes on one machine. */
  const on = (machine) => ({
    get now() {
      return simulation.now
    },
    schedule: simulation.schedule.bind(simulation),
    runUntil: simulation.runUntil.bind(simulation),
    // Without a listener, the node of a pipe prints its warnings on the stderr of this process.
    createLyre: (options) => simulation.createLyre(options, { machine }).on('warning', () => {}),
  })

  /** Runs `lyre feed` on a machine, with its name and its state folder. */
  const feed = (machine, args, input = '') =>
    lyre(['feed', ...args, '--name', machine, ...STATE], { simulation: on(machine), input })

  async function open(name, options = {}, values = []) {
    const node = on(name).createLyre({ name, state: '/state' })
    await node.start()
    const opened = await simulation.runUntil(openFeed(node, 'farm', options))
    for (const value of values) await simulation.runUntil(opened.append(value))
    return { node, feed: opened }
  }

  async function startReader(name) {
    const values = []
    const reader = await open(name)
    void reader.feed.read(({ value }) => values.push(value))
    return { ...reader, values }
  }

  return { simulation, on, feed, open, startReader }
}

const valuesOf = ({ lines }) => lines.map((line) => line.split('  ')[2])

t.test('a cron job gets its entries to all readers, also those of earlier calls', async (t) => {
  const { feed, startReader } = simulate(t)
  t.match(await feed('sensor', ['append', 'farm', '21.5']), {
    code: 0,
    text: '',
    errors: /no reader or keeper has fetched the entries yet/,
  })
  const readers = [await startReader('ada'), await startReader('bob')]
  const { code, lines, errors } = await feed('sensor', ['append', 'farm', '-3', '--json'])
  t.same([code, errors], [0, ''])
  t.match(
    lines.map(JSON.parse),
    wholeList([
      { reply: 'append', feed: 'farm', id: /-2$/ },
      { reply: 'fetched', isFetched: true },
    ]),
  )
  for (const { values } of readers) t.same(values, [21.5, -3])
})

for (const [words, lineOf] of [
  [['feed', 'append', 'farm', '-'], (value) => value],
  [['pipe'], (value) => JSON.stringify({ append: 'farm', value })],
]) {
  const input = Array.from({ length: 60 }, (_, index) => `${lineOf(index)}\n`).join('')

  /** Runs the command beside a reader whose handler takes this long. */
  async function runBeside(t, handlerMs, { isRunning = true, flags = [] } = {}) {
    const { simulation, on, open } = simulate(t)
    const command = (text) =>
      lyre([...words, ...flags, ...STATE], { simulation: on('till'), input: text })
    const { node, feed } = await open('books')
    let count = 0
    void feed.read(async () => {
      await new Promise((resolve) => node.clock.schedule(handlerMs, resolve))
      count++
    })
    if (!isRunning) {
      await command(`${lineOf(0)}\n`)
      await simulation.runUntil(node.stop())
    }
    const beganAt = simulation.now
    const ended = await command(input)
    return { ...ended, count, seconds: Math.round((simulation.now - beganAt) / 1_000) }
  }

  t.test(`${words[0]} waits while a running reader makes progress`, async (t) => {
    t.has(await runBeside(t, 1_000), { code: 0, count: 60 })
  })

  t.test(`${words[0]} gives up on a stuck reader, and ends with 0`, async (t) => {
    const { code, seconds, text, errors } = await runBeside(t, 3_600_000)
    t.same([code, seconds < 25], [0, true])
    t.match(text + errors, 'after 20 s without progress')
  })

  t.test(`${words[0]} waits no longer for a quick or an absent reader`, async (t) => {
    t.ok((await runBeside(t, 0)).seconds <= 3)
    const { code, seconds } = await runBeside(t, 0, { isRunning: false })
    t.same([code, seconds <= (words[0] === 'pipe' ? 1 : 6)], [0, true])
  })

  if (words[0] === 'pipe') continue
  t.test('--wait limits the wait for a running reader', async (t) => {
    const { code, seconds } = await runBeside(t, 1_000, { flags: ['--wait', '2s'] })
    t.same([code, seconds <= 4], [0, true])
  })
}

t.test('append stores its entry without a network, and waits for its folder', async (t) => {
  const { simulation, feed, open, startReader } = simulate(t)
  const offline = await feed('sensor', ['append', 'farm', '1', '--interface', 'wlan7'])
  t.match(offline, { code: 0, errors: /cannot start, so entries are only stored/ })
  const { values } = await startReader('ada')
  const { node } = await open('sensor', {}, [2])
  simulation.schedule(4_000, () => void node.stop())
  t.match(await feed('sensor', ['append', 'farm', '3']), { code: 0, errors: /waiting up to 35s/ })
  t.same(values, [1, 2, 3])
  await open('sensor')
  t.match(await feed('sensor', ['append', 'farm', '4']), { code: 2, errors: /in use by process/ })
})

t.test('jobs that overlap give way to each other, however long each would wait', async (t) => {
  const flags = [...(await network()), '--state', t.testdir(), '--json']
  const job = (value, wait) =>
    callCommand(t, ['feed', 'append', 'farm', value, '--wait', wait, ...flags])
  const first = job('1', '1h')
  await first.next('"append"')
  const second = job('2', '0s')
  t.match(await second.next('"append"'), /-2"/)
  t.same(await Promise.all([first.exited, second.exited]), [0, 0])
})

t.test('append waits while another job creates the identity of a new folder', async (t) => {
  const { on } = simulate(t)
  const machine = on('sensor')
  const { createLyre } = machine
  machine.createLyre = () => {
    machine.createLyre = createLyre
    throw new UsageError('/state is taken', { resource: { type: 'locked-folder', pid: 7 } })
  }
  t.has(await lyre(['feed', 'append', 'farm', '1', ...STATE], { simulation: machine }), { code: 0 })
})

t.test('read without --name only looks at the folder of a named reader', async (t) => {
  const { on, feed, open } = simulate(t)
  await open('sensor', {}, [1, 2, 3])
  await feed('logger', ['read', 'farm', '--count', '1'])
  const look = await lyre(['feed', 'read', 'farm', '--idle', '2s', ...STATE], {
    simulation: on('logger'),
  })
  t.same(valuesOf(look), ['2', '3'])
  t.match(look.errors, /only looks; add --name logger/)
  t.same(valuesOf(await feed('logger', ['read', 'farm', '--idle', '2s'])), ['2', '3'])
  t.has(await feed('logger', ['read', 'farm', '--from', 'start', '--count', '0']), {
    code: 0,
    text: '',
  })
  t.same(valuesOf(await feed('logger', ['read', 'farm', '--idle', '2s'])), ['1', '2', '3'])
})

t.test('forget removes an absent reader from the running nodes', async (t) => {
  const { feed, open } = simulate(t)
  const sensor = await open('sensor', {}, [1, 2])
  await feed('guest', ['read', 'farm', '--count', '1'])
  const forget = () => feed('sensor', ['forget', 'farm', 'guest'])
  t.has(await forget(), { code: 0, lines: wholeList(['guest is forgotten by sensor']) })
  t.same(sensor.feed.status().readers, [])
  t.match(await forget(), { code: 1, errors: /no running node lists an absent reader guest/ })
})

t.test('a size that is too small is refused with its flag', async (t) => {
  const result = await simulate(t).feed('sensor', ['append', 'farm', '1', '--max', '1k'])
  t.match(result, { code: 2, errors: /--max has to be at least 64k/ })
})

t.test('append takes lines of input, and goes on after a bad one', async (t) => {
  const { feed, startReader } = simulate(t)
  const { values } = await startReader('ada')
  const input = `{"a":1}\r\n\n[1e400]\n${'x'.repeat(300_000)}\ndoor open`
  const { code, errors } = await feed('sensor', ['append', 'farm', '-'], input)
  t.equal(code, 1)
  t.match(
    errors.trimEnd().split('\n'),
    wholeList([/line 3: .*Infinity/, /line 4: this line is too long/]),
  )
  t.same(values, [{ a: 1 }, 'door open'])
})

t.test('append --confirm succeeds only if the reader has finished the entry', async (t) => {
  const { feed, startReader } = simulate(t)
  const order = (word) =>
    feed('panel', ['append', 'farm', word, '--to', 'valve', '--confirm', '--expires', '12s'])
  const other = await startReader('ada')
  t.match(await order('open'), { code: 1, errors: /valve has not confirmed .* \(--wait\)/ })
  const valve = await startReader('valve')
  t.same(await order('close'), { code: 0, lines: [], text: '', errors: '' })
  t.same([valve.values, other.values], [['close'], []])
})

t.test('a feed needs --state, or --memory and a node that fetches', async (t) => {
  const { simulation } = simulate(t)
  const append = (...flags) => lyre(['feed', 'append', 'farm', '1', ...flags], { simulation })
  t.match(await append(), { code: 2, errors: /add --state FOLDER, or --memory/ })
  t.match(await append('--memory'), { code: 1, errors: /--memory does not keep them/ })
})

t.test('read prints whole values, and the next call goes on behind them', async (t) => {
  const { feed, open } = simulate(t)
  await open('sensor', {}, ['warm', 'two\nlines', { a: 1 }, Uint8Array.of(1, 2, 3), 5])
  const first = await feed('logger', ['read', 'farm', '--count', '4'])
  t.match(first.lines[0], /^\d{4}-\S+Z {2}sensor {2}warm$/)
  t.same(valuesOf(first), ['warm', '"two\\nlines"', '{"a":1}', '{"base64":"AQID"}'])
  const { code, lines } = await feed('logger', ['read', 'farm', '--idle', '5s', '--json'])
  t.equal(code, 0)
  t.equal(lines.length, 1)
  t.match(JSON.parse(lines[0]), { event: 'entry', id: /-5$/, writer: 'sensor', value: 5 })
})

t.test('read keeps its position before a line that it could not write', async (t) => {
  const { simulation, on, feed, open } = simulate(t)
  await open('sensor', {}, [1, 2, 3])

  let count = 0
  const closed = Object.assign(new Error('write EPIPE'), { code: 'EPIPE' })
  const output = new Writable({ write: (_, __, done) => done(++count > 1 ? closed : null) })
  const streams = { input: new PassThrough(), output, errors: new PassThrough() }
  const { signal } = new AbortController()

  const machine = on('logger')
  const { createLyre } = machine
  // The subcommand is loaded in real time, so virtual time has to wait for its node.
  const created = new Promise((resolve) => {
    machine.createLyre = (options) => {
      resolve(undefined)
      return createLyre(options)
    }
  })

  const code = call(['feed', 'read', 'farm', '--name', 'logger', ...STATE], {
    ...streams,
    variables: {},
    signal,
    file: '',
    network: machine,
  })
  await created
  t.equal(await simulation.runUntil(code), 1)
  t.same(valuesOf(await feed('logger', ['read', 'farm', '--idle', '5s'])), ['2', '3'])
})

t.test('read reports a gap', async (t) => {
  const { simulation, feed, open } = simulate(t)
  await open('sensor', { keepMs: 1_000 }, [1, 2])
  await simulation.run(120_000)
  const { text, errors } = await feed('logger', ['read', 'farm', '--idle', '20s', '--json'])
  t.match(JSON.parse(text), { event: 'gap', writer: 'sensor', count: 2, cause: 'retention' })
  t.match(errors, /2 entries of sensor will never arrive/)
})

t.test('status lists sizes and backlogs, also while its --state is in use', async (t) => {
  const { simulation, feed, open } = simulate(t)
  t.match(await feed('sensor', ['status']), { code: 0, errors: /none of 0 peers has a feed open/ })
  await open('sensor', {}, [1, 2, 3])
  await feed('logger', ['read', 'farm', '--count', '1'])
  await simulation.run(60_000)
  const { lines } = await feed('sensor', ['status'])
  t.match(lines, wholeList([/^FEED +NODE/, /^farm +sensor +writer +3 .* logger \(absent\) +2$/]))
  t.same((await feed('sensor', ['status', '--peer', 'logger'])).lines, lines, 'also for a reader')
  const { text } = await lyre(['feed', 'status', 'farm', '--json'], { simulation })
  t.match(
    JSON.parse(text).feeds,
    wholeList([{ feed: 'farm', name: 'sensor', readers: wholeList([{ backlog: 2 }]) }]),
  )
})

t.test('keep passes entries from a writer to a reader that it never meets', async (t) => {
  const flags = [...(await network()), '--memory']
  const keeper = callCommand(t, ['feed', 'keep', 'farm', 'orders', '--max', '1M', ...flags])
  t.match(await keeper.next('keeping orders'), / of 1(\.0)? MiB$/)
  t.equal((await lyre(['feed', 'append', 'orders', 'open', '--wait', '1m', ...flags])).code, 0)
  t.same(valuesOf(await lyre(['feed', 'read', 'orders', '--count', '1', ...flags])), ['open'])
  keeper.process.kill('SIGINT')
  t.equal(await keeper.exited, 0)
})

t.test('append takes a size as status prints it, and a wait of 0 without a unit', async (t) => {
  const { feed, open } = simulate(t)
  t.has(await feed('sensor', ['append', 'farm', '1', '--max', '64KiB', '--wait', '0']), { code: 0 })
  t.has((await open('sensor')).feed.status(), { entries: 1, bytesMax: 65_536 })
})

t.test('append says so if its input was empty', async (t) => {
  const { feed } = simulate(t)
  await feed('sensor', ['append', 'farm', '1'])
  const { code, errors } = await feed('sensor', ['append', 'farm', '-'], '\n')
  t.equal(code, 0)
  t.match(errors, /nothing was appended.*entries of earlier calls/)
})

t.test('read without --name tells a default name from a chosen one with @', async (t) => {
  const { on, open } = simulate(t)
  await open('sensor', {}, [1, 2, 3])
  const read = (machine, ...flags) =>
    lyre(['feed', 'read', 'farm', '--count', '1', ...flags, ...STATE], { simulation: on(machine) })
  await read('logger', '--name', 'logger@barn')
  t.match((await read('logger')).errors, /only looks; add --name logger@barn/)

  const { hostname } = os
  const restore = () => {
    os.hostname = hostname
    syncBuiltinESMExports()
  }
  t.teardown(restore)
  os.hostname = () => 'former-name'
  syncBuiltinESMExports()
  await read('cron')
  restore()
  t.same([valuesOf(await read('cron')), valuesOf(await read('cron'))], [['2'], ['3']])
})

t.test('read without --name goes on with the sample of its position', async (t) => {
  // With the seed of the sample, the writer would have the same origin.
  const { simulation, on, open } = simulate(t, 2)
  const sample = new URL('../../fixtures/samples/feed-command/', import.meta.url)
  for (const name of readdirSync(sample, { recursive: true, encoding: 'utf8' })) {
    const path = name.replaceAll('\\', '/')
    if (!path.includes('.')) continue
    simulation.disk('cron').writeFile(`/state/${path}`, readFileSync(new URL(path, sample)))
  }
  await open('other', {}, ['new'])
  const args = ['feed', 'read', 'farm', '--count', '1', ...STATE]
  const result = await lyre(args, { simulation: on('cron') })
  t.same([valuesOf(result), result.errors], [['new'], ''])
})

t.test('read fails if it leaves out a revoked writer, unless --revoked chooses', async (t) => {
  const { simulation, on } = simulate(t)
  const machines = await simulatedDevices(simulation)
  machines.admit('door')
  machines.admit('desk')
  const laptop = machines.node('laptop', { state: '/state' })
  await simulation.runUntil(openFeed(laptop, 'farm', { keeper: true }))
  const door = await simulation.runUntil(openFeed(machines.node('door'), 'farm', { memory: true }))
  await simulation.runUntil(door.append('open', { to: 'laptop' }))
  await simulation.runUntil(Promise.all([door.append(1), door.append(2), door.fetched()]))
  await simulation.runUntil(machines.node('desk', { name: 'witness' }).start())
  await simulation.runUntil(devices(laptop).revoke('door'))
  const desk = on('desk')
  desk.createLyre = (options) =>
    machines.node('desk', { ...options, networkKey: machines.keyPathOf('desk') })
  const read = (flags: string) =>
    lyre(`feed read farm --idle 0 ${flags}`.split(' '), { simulation: desk })

  t.match(await read('--memory --json'), {
    code: 1,
    text: /"withheld".*"device":"door","count":2/,
    errors: /2 so far.*--revoked show/,
  })
  t.match(await read('--memory --revoked show --json'), { code: 0, text: '"isRevoked":true' })
  t.match(await read('--memory --revoked show --peek'), { text: 'door (revoked) to laptop  open' })
  t.match(await read('--memory --revoked yes'), { code: 2, errors: 'show or skip' })

  t.match(await read('--state /state --revoked skip'), { code: 0, text: /^$/ })
  t.match(await read('--state /state --from start --count 0'), { code: 0 })
  t.match(await read('--state /state --revoked show'), {
    code: 0,
    lines: wholeList(['door (revoked)  1', 'door (revoked)  2']),
    errors: /^$/,
  })
})

t.test('append and read fail on a revoked machine', async (t) => {
  const { simulation, on } = simulate(t)
  const machines = await simulatedDevices(simulation)
  machines.admit('door')
  const laptop = machines.node('laptop')
  await simulation.runUntil(
    Promise.all([laptop.start(), machines.node('door', { name: 'witness' }).start()]),
  )
  await simulation.run(2_000)
  const door = on('door')
  door.createLyre = (options) =>
    machines.node('door', { ...options, networkKey: machines.keyPathOf('door') })
  await lyre(['feed', 'append', 'farm', '0', ...STATE], { simulation: door })
  await simulation.runUntil(devices(laptop).revoke('door'))
  t.match(await lyre(['feed', 'append', 'farm', '1', ...STATE], { simulation: door }), {
    code: 1,
    errors: /is revoked.*stored in --state/s,
  })
  t.match(await lyre(['feed', 'read', 'farm', '--memory', '--idle', '2s'], { simulation: door }), {
    code: 1,
    errors: /is revoked/,
  })
})
